package lineage

import (
	"reflect"
	"slices"
	"strings"
)

// role is what a field of a configuration means for lineage. The field declares it with a tag such as `lineage:"column"`,
// and a field without a tag counts as it is written. Operator IDs depend on the roles, so the role of a field must not change.
type role string

const (
	tuning       role = "tuning"       // does not define the result, and an edit takes effect without losing state
	implied      role = "implied"      // follows from the inputs
	code         role = "code"         // can change the result without invalidating state
	column       role = "column"       // names input columns
	collection   role = "collection"   // names the input column whose elements become the result columns
	result       role = "result"       // names output columns; in the items of a list, each item defines its column
	rightKey     role = "rightkey"     // repeats the key of the second input
	keyPositions role = "keypositions" // refers to key columns by position, so that their order counts
	prefix       role = "prefix"       // is prepended to the names of the second input's columns
	identity     role = "identity"     // identifies the state of a registry.Function, whose other fields do not count
	literal      role = "literal"      // contains no column names at any depth
)

// field is a field of a configuration. It is identified by its stored name, which cannot change.
type field struct {
	name  string
	role  role
	value reflect.Value
}

// storedFields returns the fields of a struct that a job graph stores. It omits the same empty fields as the stored form, so
// adding an optional field changes no lineage.
func storedFields(v reflect.Value) (fields []field) {
	if v.Kind() != reflect.Struct {
		return nil
	}
	for f, value := range v.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && name == "":
			fields = append(fields, storedFields(value)...)
		case name == "-", !f.IsExported(), options == "omitzero" && value.IsZero(), options == "omitempty" && isEmpty(value):
		case name == "":
			fields = append(fields, field{f.Name, role(f.Tag.Get("lineage")), value})
		default:
			fields = append(fields, field{name, role(f.Tag.Get("lineage")), value})
		}
	}
	return fields
}

// isEmpty reports whether the option omitempty omits a value.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// withRole returns the first field that has a role.
func withRole(fields []field, r role) (field, bool) {
	at := slices.IndexFunc(fields, func(f field) bool { return f.role == r })
	if at < 0 {
		return field{}, false
	}
	return fields[at], true
}

// Retuned returns a copy of the configuration old with the tuning and code fields of now, which must be a struct of the same
// type. Nested fields are not replaced.
func Retuned(old, now any) (config any, ok bool) {
	t := reflect.TypeOf(old)
	if t != reflect.TypeOf(now) || t.Kind() != reflect.Struct {
		return nil, false
	}
	out := reflect.New(t).Elem()
	out.Set(reflect.ValueOf(old))
	for f, value := range reflect.ValueOf(now).Fields() {
		if r := role(f.Tag.Get("lineage")); r == tuning || r == code {
			out.FieldByIndex(f.Index).Set(value)
		}
	}
	return out.Interface(), true
}
