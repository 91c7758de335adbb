package avro

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// writeUnion plans a column for a union of several types. Unless the column is a ROW, it always uses one branch.
func writeUnion(t *Type, c *schema.Type, path string) (writing, error) {
	if c.Kind == schema.Struct {
		return writeUnionRow(t, c.Fields, path)
	}
	w := newUnionWriting(t, oneBranch, path)
	for i := range t.Branches {
		// A branch that accepts every value, such as string, takes precedence over an enum or a fixed.
		if part, err := writeBranch(t, i, *c, path); err == nil && (w.parts == nil || w.parts[0].canFail() && !part.canFail()) {
			w.parts = []writing{part}
		}
	}
	if w.parts == nil {
		return w, fmt.Errorf("column %q has type %s, which cannot be written as the schema's type %s", path, sqltype.NameOf(*c), t)
	}
	return w, nil
}

// nullBranch returns the index of null in a union, or -1.
func (t *Type) nullBranch() int {
	return slices.IndexFunc(t.Branches, func(b *Type) bool { return b.Kind == Null })
}

func newUnionWriting(t *Type, do step, path string) writing {
	w := writing{do: do, typ: t, path: path}
	if i := t.nullBranch(); i >= 0 {
		w.bytes = appendLong(nil, int64(i))
	}
	return w
}

func writeUnionRow(t *Type, columns []schema.Field, path string) (writing, error) {
	w := newUnionWriting(t, union, path)
	if len(t.Branches) > maxBranches {
		return w, errTooManyBranches
	}
	branches := map[int]int{} // by column
	for i, b := range t.Branches {
		branches[t.branchColumn(b, columns)] = i
	}
	for at, c := range columns {
		i, ok := branches[at]
		if !ok {
			return w, fmt.Errorf("column %q is not a branch of the Avro union, whose branches are %s", join(path, c.Name), t.branchNames())
		}
		part, err := writeBranch(t, i, c.Type, join(path, c.Name))
		if t.Branches[i].isEmptyRecord() && c.Type.Kind == schema.Bool {
			part.do = selected
		} else if err != nil {
			return w, err
		}
		w.parts = append(w.parts, part)
	}
	return w, nil
}

func writeBranch(t *Type, i int, c schema.Type, path string) (writing, error) {
	c.Nullable = false
	w, err := writeValue(t.Branches[i], &c, path)
	w.index, w.path = int64(i), path
	return w, err
}

// selects reports whether the field of a union row selects its branch.
func (w *writing) selects(c *frame.Column, row int) bool {
	return !c.Null(row) && (w.do != selected || c.Bool(row))
}

func (w *writing) union(dst []byte, c *frame.Column, row int) []byte {
	switch {
	case c.Null(row):
		return append(dst, w.bytes...)
	case w.do == oneBranch:
		return w.parts[0].append(appendLong(dst, w.parts[0].index), c, row)
	}
	return w.unionRow(dst, c.Children, row)
}

func (w *writing) unionRow(dst []byte, cols []frame.Column, row int) []byte {
	for i := range w.parts {
		if p := &w.parts[i]; p.selects(&cols[i], row) {
			return p.append(appendLong(dst, p.index), &cols[i], row)
		}
	}
	return append(dst, w.bytes...)
}

func (w *writing) checkUnionRow(cols []frame.Column, row int) error {
	chosen := -1
	for i := range w.parts {
		if !w.parts[i].selects(&cols[i], row) {
			continue
		}
		if chosen >= 0 {
			return fmt.Errorf("columns %q and %q both have a value, but an Avro union holds only one", w.parts[chosen].path, w.parts[i].path)
		}
		chosen = i
	}
	if chosen < 0 {
		return w.checkNoBranch()
	}
	return w.parts[chosen].check(&cols[chosen], row)
}

func (w *writing) checkNoBranch() error {
	if w.bytes != nil {
		return nil
	}
	return fmt.Errorf("%s has no value, but its Avro union requires one of %s", cmp.Or(w.path, "the row"), w.typ.branchNames())
}
