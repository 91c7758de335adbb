package expr

import (
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// RejectNestedNulls fails the rows in which the value of expression i contains a NULL that a column cannot store: a map key,
// or an element or field that is NOT NULL.
func (p *Program) RejectNestedNulls(i int, v *Vector) {
	if t := p.roots[i].node.Type; restrictsNulls(t) {
		p.eval.each(p.eval.all, func(row int32) {
			if v.Null(row) {
				return
			}
			if reason := invalidNull(t, &v.Items[row]); reason != "" {
				p.eval.fail(row, "%s", reason)
			}
		})
	}
}

func restrictsNulls(t sqltype.Type) bool {
	restricted := func(t sqltype.Type) bool { return !t.Nullable || restrictsNulls(t) }
	return t.Kind == sqltype.Map || t.Elem != nil && restricted(*t.Elem) || slices.ContainsFunc(t.Fields, func(f sqltype.Field) bool { return restricted(f.Type) })
}

// invalidNull describes the first NULL in a value that its type does not allow. It returns an empty string if there is none.
func invalidNull(t sqltype.Type, v *Constant) string {
	for i := range v.Parts {
		switch item := &v.Parts[i]; {
		case item.Null && t.Kind == sqltype.Map && i%2 == 0:
			return "a MAP column cannot have a NULL key; replace the key with COALESCE"
		case item.Null && !part(t, i).Nullable:
			return "NULL value in a NOT NULL element or field of " + t.Plain()
		case !item.Null && len(item.Parts) > 0:
			if reason := invalidNull(part(t, i), item); reason != "" {
				return reason
			}
		}
	}
	return ""
}
