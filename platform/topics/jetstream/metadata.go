package jetstream

import (
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// Metadata is a record metadata column. Headers and Timestamp are also writable. The offset is the
// message's stream sequence.
type Metadata = recordmeta.Column

// describe appends the metadata of a record to the rows that were decoded from it.
func (d *decoding) describe(r *record, sequence uint64, rows int) {
	if len(d.cfg.Metadata) == 0 {
		return
	}
	first := len(d.cfg.Schema.Fields) - len(d.cfg.Metadata)
	of := recordmeta.Record{Key: r.key, TimeMicros: r.timeMicros, Headers: r.headers, Topic: d.cfg.Topic.Name, Partition: int32(d.partition), Offset: int64(sequence)}
	for i, m := range d.cfg.Metadata {
		m.Append(d.builder.Column(first+i), &of, rows)
	}
}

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
