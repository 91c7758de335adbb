package file

import (
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// keepValid buffers the rows that the table format can encode, and rejects the others. Rows are encoded only when their
// file is rolled, which is too late for a dead letter.
func (w *writer) keepValid(b *batch.Batch) error {
	var refused []connector.RefusedRow
	for i := 0; w.encoder != nil && i < b.Len(); i++ {
		if err := format.Check(w.encoder, b.Columns, b.Row(i)); err != nil {
			refused = append(refused, connector.RefusedRow{Row: b.Row(i), Why: err})
		}
	}
	if refused == nil {
		return w.keep(b)
	}
	valid := b.Retain().View()
	defer valid.Release()
	rows, rest := valid.Select(b.Len() - len(refused))[:0], refused
	for i := range b.Len() {
		if len(rest) > 0 && rest[0].Row == b.Row(i) {
			rest = rest[1:]
		} else {
			rows = append(rows, int32(b.Row(i)))
		}
	}
	if len(rows) > 0 {
		if err := w.keep(valid); err != nil {
			return err
		}
	}
	return &connector.Refused{Rows: refused}
}
