package jetstream

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// way chooses the partition of rows without a key. A retraction must follow its row in the same partition.
type way struct {
	columns *rowkey.Encoder // nil if no common columns are known
	row     *json.Encoder
	text    []byte
}

func newWay(rows *schema.Schema, columns []string) *way {
	w := &way{row: json.NewEncoder(rows)}
	if len(columns) > 0 {
		w.columns, _ = rowkey.NewEncoder(rows, columns, rowkey.JSON) // if the columns cannot be a key, the whole row is used
	}
	return w
}

func (w *way) load(columns []frame.Column) {
	if w != nil && w.columns != nil {
		w.columns.Load(columns)
	}
}

// of returns the bytes that related rows have in common.
func (w *way) of(columns []frame.Column, row int) []byte {
	if w.columns != nil {
		var whole bool
		if w.text, whole = w.columns.Append(w.text[:0], row); whole {
			return w.text
		}
	}
	w.text = w.row.Append(w.text[:0], columns, row)
	return w.text
}
