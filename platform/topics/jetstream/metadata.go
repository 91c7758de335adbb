package jetstream

import (
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// Metadata is a record metadata column. Headers and Timestamp are also writable. The offset is the
// message's stream sequence.
type Metadata = recordmeta.Column

// wear sets a record's metadata from the metadata columns of its row.
func (s *scatter) wear(r *record, b *batch.Batch, row int) {
	first := len(s.cfg.Schema.Fields) - len(s.cfg.Metadata)
	for i, m := range s.cfg.Metadata {
		c := &b.Columns[first+i]
		switch {
		case c.Null(row):
		case m == recordmeta.Timestamp:
			r.timeMicros = c.IntAt(row)
		case m == recordmeta.Headers:
			r.headers = rawRowHeaders(c, row)
		}
	}
}
