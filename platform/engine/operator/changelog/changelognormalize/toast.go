package changelognormalize

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// unavailable returns the first column in which a row has Debezium's placeholder for an unchanged value, or -1.
func (o *Operator) unavailable(b *batch.Batch, row int) int {
	at := slices.IndexFunc(o.toastable, func(c int) bool { return changerow.Unavailable(&b.Columns[c], row) })
	if at < 0 {
		return -1
	}
	return o.toastable[at]
}

// complete packs a row into o.row, with the values of the previous row in place of placeholders.
func (o *Operator) complete(b *batch.Batch, row int, previous []byte) error {
	was, is := batch.NewBuilder(b.Schema), batch.NewBuilder(b.Schema)
	if err := o.format.Read(previous, was.Rows, 0); err != nil {
		return fmt.Errorf("cannot read the previous row for a key: %w", err)
	}
	old := was.Rows.Columns()
	for c := range b.Columns {
		if changerow.Unavailable(&b.Columns[c], row) {
			is.Column(c).AppendFrom(&old[c], 0)
		} else {
			is.Column(c).AppendFrom(&b.Columns[c], row)
		}
	}
	o.row = o.format.Append(o.row[:0], is.Rows.Columns(), 0)
	return nil
}
