package avro

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

func (t *Type) field(name string) *Field {
	if t == nil || t.Kind != Record {
		return nil
	}
	i := slices.IndexFunc(t.Fields, func(f Field) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &t.Fields[i]
}

// renamed returns the field that reads a writer's field through an alias, or nil. A value can fill only one column, so
// a field or column with the same name takes precedence, followed by the first field with the alias.
func (t *Type) renamed(name string, columns []schema.Field) *Field {
	i := slices.IndexFunc(t.Fields, func(f Field) bool { return slices.Contains(f.Aliases, name) })
	if i < 0 || t.field(name) != nil || slices.ContainsFunc(columns, func(c schema.Field) bool { return c.Name == name }) {
		return nil
	}
	return &t.Fields[i]
}

// successor returns the index of the field of a writer that was renamed from a column's name, or -1. The field must not be
// read by another column, and only its first alias that is a column counts.
func (t *Type) successor(name string, reader *Type, columns []schema.Field) int {
	isColumn := func(name string) bool {
		return slices.ContainsFunc(columns, func(c schema.Field) bool { return c.Name == name })
	}
	return slices.IndexFunc(t.Fields, func(f Field) bool {
		first := slices.IndexFunc(f.Aliases, isColumn)
		return first >= 0 && f.Aliases[first] == name && !isColumn(f.Name) && (reader == nil || reader.renamed(f.Name, columns) == nil)
	})
}

// reading returns the part of a reader's type that reads a writer's type, or nil. In a union, that is the branch with the
// same kind and name, or else the first one of the same kind.
func (t *Type) reading(w *Type) *Type {
	if t == nil || t.Kind == w.Kind {
		return t
	}
	i := slices.IndexFunc(t.Branches, func(b *Type) bool { return b.Kind == w.Kind && b.Name == w.Name })
	if i < 0 {
		i = slices.IndexFunc(t.Branches, func(b *Type) bool { return b.Kind == w.Kind })
	}
	if i < 0 {
		return nil
	}
	return t.Branches[i]
}

// fieldsNotIn returns the fields of a record that another record lacks, even under another name.
func (t *Type) fieldsNotIn(other *Type) (names []string) {
	for _, f := range t.Fields {
		known := slices.ContainsFunc(other.Fields, func(r Field) bool {
			renamed := slices.Contains(r.Aliases, f.Name) || slices.Contains(f.Aliases, r.Name)
			return r.Name == f.Name || renamed && t.field(r.Name) == nil
		})
		if !known && other.Kind == Record {
			names = append(names, f.Name)
		}
	}
	return names
}

func (t *Type) fieldNames() []string {
	names := make([]string, len(t.Fields))
	for i, f := range t.Fields {
		names[i] = f.Name
	}
	return names
}
