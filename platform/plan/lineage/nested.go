package lineage

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// A format finds the fields of a ROW by name, so a nested column of a source has other values if a field is renamed, even
// though every operator refers to it by position. For OfResults, the lineage of such a column is therefore
//
//	the column | shapeSeparator | the names and types within it
//
// A consumer of the whole value depends on both parts. A consumer of one field depends only on the first part and on that
// field, so that the other fields can change.
const shapeSeparator = "#"

// withShape adds to the lineage of a value the parts of its type that determine how a record is decoded.
func withShape(value string, t *schema.Type) string {
	if t.Kind.Nested() {
		return value + shapeSeparator + shapeOf(t)
	}
	return Fingerprint(value, shapeOf(t))
}

// shapeOf identifies a type, apart from nullability, precision and the width of integers.
func shapeOf(t *schema.Type) string {
	if t.Kind.Integer() {
		return ""
	}
	parts := []any{t.Kind, t.Scale}
	for i := range t.Children() {
		if parts = append(parts, shapeOf(t.Child(i))); t.Kind == schema.Struct {
			parts = append(parts, t.Fields[i].Name)
		}
	}
	return Fingerprint(parts...)
}

// reshapes reports whether one of the casts around a column renames or converts the parts of a nested value.
func reshapes(n *expr.Node) bool {
	return n.Op == expr.OpCall && (n.Type.Kind.Nested() && !keepsParts(&n.Args[0].Type, &n.Type) || reshapes(n.Args[0]))
}

func keepsParts(from, to *sqltype.Type) bool {
	if from == nil || to == nil {
		return from == to
	}
	keepsField := func(a, b sqltype.Field) bool { return a.Name == b.Name && keepsParts(&a.Type, &b.Type) }
	return native.Widens(*from, *to) && keepsParts(from.Elem, to.Elem) && keepsParts(from.Key, to.Key) && slices.EqualFunc(from.Fields, to.Fields, keepsField)
}

// splitShape undoes withShape. The shape includes the separator, and is empty for a value that has none.
func splitShape(value string) (column, shape string) {
	if at := strings.Index(value, shapeSeparator); at >= 0 {
		return value[:at], value[at:]
	}
	return value, ""
}

// identifyFields makes the columns that UNNEST adds depend on the fields that they contain, and its rows on no field.
func (s *scope) identifyFields(n *physical.Node, fields []field) {
	index := slices.IndexFunc(fields, func(f field) bool { return f.role == collection })
	if index < 0 || s.purpose != OfResults {
		return
	}
	name, out := fields[index].value.String(), n.Output(0).Schema // the input's columns, and then the new ones
	at := out.Index(name)
	if at < 0 {
		return
	}
	whole, _ := splitShape(s.input(name))
	fields[index].value = reflect.ValueOf(whole)
	list, first := &out.Fields[at].Type, len(s.inputs[0].Columns)
	for i, f := range out.Fields[min(first, out.Len()):] {
		field := ""
		if list.Kind == schema.List && i < len(list.Elem.Fields) {
			field = list.Elem.Fields[i].Name
		}
		s.results[f.Name] = withShape(Fingerprint(s.results[f.Name], field), &f.Type)
	}
}
