package iceberg

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
)

// deletedField is the additional last column of buffered upserts. It is 1 if the row deletes its key.
var deletedField = schema.Field{Name: "_weir_deleted", Type: schema.Of(schema.Int8)}

// keySeparator precedes each key column in the description of buffered rows.
const keySeparator = "\x00"

// changelog is the layout of a writer's buffered rows.
type changelog struct {
	rows     *schema.Schema
	key      []string       // empty if rows are only appended
	buffered *schema.Schema // rows, followed by deletedField if there is a key
}

func newChangelog(rows *schema.Schema, key []string) (c changelog, err error) {
	c = changelog{rows: rows, key: key, buffered: rows}
	if len(key) > 0 {
		if _, err = batch.NewKeyer(rows, key); err == nil {
			c.buffered, err = schema.New(append(slices.Clone(rows.Fields), deletedField)...)
		}
	}
	return c, err
}

// String returns the description that is stored in checkpoints.
func (c changelog) String() string {
	return strings.Join(append([]string{c.rows.String()}, c.key...), keySeparator)
}

func parseChangelog(text string) (changelog, error) {
	parts := strings.Split(text, keySeparator)
	rows, err := schema.Parse(parts[0])
	if err != nil {
		return changelog{}, err
	}
	return newChangelog(rows, parts[1:])
}

// append adds a batch to buffered rows.
func (c changelog) append(buffered []byte, b *batch.Batch) []byte {
	if len(c.key) == 0 {
		return rowbuffer.Append(buffered, b)
	}
	deleted := make([]int8, b.Physical())
	for i := range b.Len() {
		if row := b.Row(i); batch.TakesBack(b.Kind(row)) {
			deleted[row] = 1
		}
	}
	return appendColumns(buffered, c.buffered, append(slices.Clone(b.Columns), frame.Fixed(&deletedField.Type, deleted, nil)), b.Physical(), b.Sel)
}

func appendColumns(buffered []byte, s *schema.Schema, columns []frame.Column, rows int, selected []int32) []byte {
	b := batch.New(s)
	defer b.Release()
	b.SetColumns(columns, rows)
	b.Sel = selected
	return rowbuffer.Append(buffered, b)
}

// collapse returns the last buffered row of each key unless it is a delete, and the list of all keys that have changed.
func (c changelog) collapse(buffered []byte) (rows, keys []byte, err error) {
	if len(c.key) == 0 {
		return buffered, nil, nil
	}
	columns, width := make([]frame.Column, len(c.key)), c.rows.Len()
	var encoded []byte
	var live []bool
	offsets := []int{0} // of each row's key in encoded
	if err := rowbuffer.Each(buffered, c.buffered, func(b *batch.Batch) error {
		for i, name := range c.key {
			columns[i] = b.Columns[c.rows.Index(name)]
		}
		for i, deleted := range b.Columns[width].Int8s() {
			encoded = appendKey(encoded, columns, i)
			offsets, live = append(offsets, len(encoded)), append(live, deleted == 0)
		}
		return nil
	}); err != nil {
		return nil, nil, err
	}
	all, later := string(encoded), make(map[string]struct{}, len(live))
	for i := range slices.Backward(live) {
		known := len(later)
		if later[all[offsets[i]:offsets[i+1]]] = struct{}{}; len(later) == known {
			live[i] = false
		} else {
			keys = appendValue(keys, encoded[offsets[i]:offsets[i+1]])
		}
	}
	err = rowbuffer.Each(buffered, c.buffered, func(b *batch.Batch) error {
		selected := []int32{}
		for i, keep := range live[:b.Len()] {
			if keep {
				selected = append(selected, int32(i))
			}
		}
		rows, live = appendColumns(rows, c.rows, b.Columns[:width], b.Len(), selected), live[b.Len():]
		return nil
	})
	return rows, keys, err
}
