package lineage

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// scope resolves the column names in the configuration of an operator.
type scope struct {
	purpose Purpose
	inputs  []*Stream
	results map[string]string // the lineage of the columns that the operator computes, by name
}

// input returns the lineage of an input column, or an empty string if there is no such column.
func (s *scope) input(name string) string {
	var parts []any
	shapes := ""
	for i, in := range s.inputs {
		if value, ok := in.Columns[name]; ok {
			column, shape := splitShape(value)
			parts, shapes = append(parts, i, column), shapes+shape
		}
	}
	if parts == nil {
		return ""
	}
	return Fingerprint(parts...) + shapes
}

// extractResults records the lineage of the output columns that fields define. It returns the other fields that have a value.
func (s *scope) extractResults(fields []field) (others []field) {
	results := map[string]string{}
	for _, f := range fields {
		items, defining := itemsOf(f.value), 0
		for i, item := range items {
			parts := storedFields(item)
			if as, _ := withRole(parts, result); as.role == result && as.value.String() != "" {
				definition := slices.DeleteFunc(parts, func(part field) bool { return part.role == result })
				results[as.value.String()], defining = Fingerprint(f.name, s.object(definition, "")), defining+1
			} else if f.role == result {
				results[item.String()], defining = Fingerprint(f.name, i), defining+1
			}
		}
		if defining < len(items) {
			others = append(others, f)
		}
	}
	delete(results, "")
	s.results = results
	return others
}

// itemsOf returns the items of a list, nothing for nil, and any other value itself.
func itemsOf(v reflect.Value) (items []reflect.Value) {
	switch v.Kind() {
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			items = append(items, v.Index(i))
		}
		return items
	case reflect.Map, reflect.Pointer:
		if v.IsNil() {
			return nil
		}
	}
	return []reflect.Value{v}
}

// object returns the canonical form of the fields that count. outer is the role of the value that contains them.
func (s *scope) object(fields []field, outer role) map[string]any {
	out := map[string]any{}
	for _, f := range fields {
		switch {
		case outer == literal:
			out[f.name] = s.canonical(f.value, literal)
		case f.role != tuning && f.role != implied && (f.role != code || s.purpose != OfState):
			out[f.name] = s.canonical(f.value, f.role)
		}
	}
	return out
}

// canonical returns a value without tuning, and with column names replaced by their lineage.
func (s *scope) canonical(v reflect.Value, r role) any {
	if k := v.Kind(); !v.IsValid() || (k == reflect.Pointer || k == reflect.Interface || k == reflect.Slice || k == reflect.Map) && v.IsNil() {
		return nil
	}
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		return s.canonical(v.Elem(), r)
	}
	switch value := v.Interface().(type) {
	case json.Number:
		return value
	case json.Marshaler, encoding.TextMarshaler:
		return s.canonical(reflect.ValueOf(untyped(value)), r)
	case sqltype.Type:
		r = literal
	case expr.Node:
		return s.object(expressionFields(&value), r)
	}
	switch v.Kind() {
	case reflect.String:
		return s.text(v.String(), r)
	case reflect.Struct:
		return s.object(storedFields(v), r)
	case reflect.Slice, reflect.Array:
		out := make([]any, v.Len())
		for i := range out {
			out[i] = s.canonical(v.Index(i), r)
		}
		return out
	case reflect.Map:
		var fields []field
		for key, value := range v.Seq2() {
			fields = append(fields, field{name: key.String(), value: value})
		}
		return s.object(fields, r)
	}
	return v.Interface()
}

func (s *scope) text(v string, r role) any {
	if r == literal {
		return v
	}
	if of := cmp.Or(s.input(v), s.results[v]); of != "" && (r == column || r == collection || r == rightKey) {
		return of
	}
	return []string{v, s.input(v)} // in case it names a column
}

// expressionFields returns the fields of an expression, whose roles depend on its kind.
func expressionFields(n *expr.Node) []field {
	fields := storedFields(reflect.ValueOf(n).Elem())
	for i := range fields {
		switch f := &fields[i]; {
		case f.name == "name" && n.Op == expr.OpColumn:
			f.role = column
		case f.name == "value" && n.Op == expr.OpConstant:
			f.role = literal
		}
	}
	return fields
}

// untyped returns the stored form of a value that encodes itself, as maps, lists and scalars.
func untyped(value any) (out any) {
	b, _ := json.Marshal(value) // it is part of a job graph
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	_ = d.Decode(&out)
	return out
}
