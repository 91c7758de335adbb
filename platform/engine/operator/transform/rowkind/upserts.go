package rowkind

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// upserts implements Config.Upserts. A filter or a join can emit an update-before row without an update-after row.
type upserts struct {
	format        *packed.Format // of the key
	indexes       []int
	values        []frame.Column
	before, after []byte
}

func newUpserts(in *schema.Schema, key []string) *upserts {
	u, keySchema := &upserts{}, &schema.Schema{}
	for i, f := range in.Fields {
		if slices.Contains(key, f.Name) {
			u.indexes, keySchema.Fields = append(u.indexes, i), append(keySchema.Fields, f)
		}
	}
	u.format, u.values = packed.New(keySchema), make([]frame.Column, len(u.indexes))
	return u
}

// deleteUnreplaced takes ownership of b, and returns a view of it with the corrected kinds.
func (u *upserts) deleteUnreplaced(b *batch.Batch) *batch.Batch {
	if bytes.IndexByte(b.Kinds, batch.UpdateBefore) < 0 {
		return b
	}
	defer clear(u.values)
	for i, at := range u.indexes {
		u.values[i] = b.Columns[at]
	}
	v := b.View()
	kinds := v.MakeKinds()
	copy(kinds, b.Kinds)
	for i := range b.Len() {
		if row := b.Row(i); kinds[row] == batch.UpdateBefore && !u.isReplaced(b, i) {
			kinds[row] = batch.Delete
		}
	}
	return v
}

func (u *upserts) isReplaced(b *batch.Batch, i int) bool {
	if i+1 == b.Len() || b.Kind(b.Row(i+1)) != batch.UpdateAfter {
		return false
	}
	u.before, u.after = u.format.Append(u.before[:0], u.values, b.Row(i)), u.format.Append(u.after[:0], u.values, b.Row(i+1))
	return bytes.Equal(u.before, u.after)
}
