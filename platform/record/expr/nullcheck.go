package expr

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// In SQL, any part of an array or a row can be NULL. A UDF's types can forbid that.

// present removes NULL elements, and rows with a NULL field, from an array. An empty result is NULL.
func present(e *Eval, u *unit, i int32, a []*Vector) {
	missing := func(p Constant) bool { return p.Null }
	rows := u.node.Type.Elem != nil && u.node.Type.Elem.Kind == sqltype.Row
	u.filter(e, i, a[0].Items[i].Parts, func(v *Constant) bool { return !v.Null && !(rows && slices.ContainsFunc(v.Parts, missing)) }, false)
	if len(u.out.Items[i].Parts) == 0 {
		u.null(e, i)
	}
}

// Alike reports whether two types are equal, ignoring nullability and field names.
func Alike(a, b *schema.Type) bool {
	if a.Kind != b.Kind || a.Precision != b.Precision || a.Scale != b.Scale || a.Children() != b.Children() {
		return false
	}
	for i := range a.Children() {
		if !Alike(a.Child(i), b.Child(i)) {
			return false
		}
	}
	return true
}

// loose returns a type that is nullable at every depth.
func loose(t schema.Type) *schema.Type {
	t.Nullable = true
	if t.Elem != nil {
		t.Elem = loose(*t.Elem)
	}
	t.Fields = slices.Clone(t.Fields)
	for i := range t.Fields {
		t.Fields[i].Type = *loose(t.Fields[i].Type)
	}
	return &t
}

// gaps reports whether a column contains a nested NULL that its type does not allow.
func gaps(c *frame.Column, t *schema.Type) bool {
	for i := range c.Children {
		child, of := &c.Children[i], t.Child(i)
		if !of.Nullable && child.HasNulls() || gaps(child, of) {
			return true
		}
	}
	return false
}

// gap is like gaps for one value.
func gap(c *frame.Column, t *schema.Type, at int) bool {
	from, to := at, at+1
	if t.Kind != schema.Struct && len(c.Children) > 0 {
		from, to = c.Span(at)
	}
	for i := range c.Children {
		child, of := &c.Children[i], t.Child(i)
		for k := from; k < to; k++ {
			if child.Null(k) && !of.Nullable || !child.Null(k) && gap(child, of, k) {
				return true
			}
		}
	}
	return false
}

// filled converts a column to a type with fewer nullable parts, after the rows with invalid NULLs are removed.
func filled(c frame.Column, t *schema.Type) frame.Column {
	if !t.Nullable {
		c.Validity = nil
	}
	c.Children = slices.Clone(c.Children)
	for i := range c.Children {
		c.Children[i] = filled(c.Children[i], t.Child(i))
	}
	return c
}
