package jsonschema

import (
	"fmt"
	"slices"
	"strings"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/weirstream/weir/abi/schema"
)

// alternatives returns the resolved branches of a shape other than null, and names the shape.
func (d *document) alternatives(s *shape, all []*validator.Schema, types []string, depth int) (branches []*shape, _ error) {
	options := slices.Clone(s.options)
	if len(types) > 1 {
		for _, t := range types {
			options = append(options, &shape{parts: s.parts, only: t})
		}
	}
	for i := 0; i < len(all) && len(options) == 0; i++ {
		listed := all[i].AnyOf
		if s.exclusive = len(all[i].OneOf) > 0; s.exclusive {
			listed = all[i].OneOf
		}
		for _, of := range listed {
			options = append(options, &shape{parts: []*validator.Schema{of}})
		}
	}
	for _, o := range options {
		if err := d.resolve(o, depth+1); err != nil {
			return nil, err
		}
		if o.class != onlyNull {
			branches = append(branches, o)
		}
	}
	s.name = d.nameOf(s, all, types)
	return branches, nil
}

// nameOf returns the type of a branch or, for an object, its title or the end of its $ref. Unlike positions, these names
// are stable when a schema gains branches.
func (d *document) nameOf(s *shape, all []*validator.Schema, types []string) string {
	if len(types) == 1 && (types[0] != typeObject || s.only != "") {
		return types[0]
	}
	if title, _ := d.keyword(all, "title").(string); title != "" {
		return title
	}
	ref, _ := d.keyword(all, "$ref").(string)
	return strings.TrimSuffix(strings.TrimSuffix(ref[strings.LastIndexAny(ref, "/#")+1:], ".json"), ".schema")
}

// combine makes s a union of branches, or their common type.
func (s *shape) combine(branches []*shape) {
	every := func(is func(*shape) bool) bool {
		return !slices.ContainsFunc(branches, func(b *shape) bool { return !is(b) })
	}
	switch {
	case every(func(b *shape) bool { return b.class == untyped }):
	case len(branches) == 1:
		s.mapping, s.name = branches[0].mapping, branches[0].name
	case every(func(b *shape) bool { return b.class == primitive && b.primitive == branches[0].primitive }):
		s.mapping = branches[0].mapping
	case every(func(b *shape) bool { return b.primitive.kind.Integer() }):
		s.class, s.primitive = primitive, primitiveType{kind: schema.Int64}
	case every(func(b *shape) bool { return b.primitive.kind.Integer() || isFloat(b.primitive.kind) }):
		s.class, s.primitive = primitive, primitiveType{kind: schema.Float64}
	default:
		s.class, s.branches = union, branches
		uses := map[string]int{"": 1}
		for _, b := range branches {
			uses[b.name]++
		}
		for i, b := range branches {
			if uses[b.name] > 1 {
				b.name = fmt.Sprintf("connect_union_field_%d", i) // as in Confluent's Flink
			}
			s.names = append(s.names, b.name)
		}
	}
}

// choices returns the branches of a union. Any other shape is its own only branch.
func (s *shape) choices() []*shape {
	if s.class == union {
		return s.branches
	}
	return []*shape{s}
}

// isUnionRow reports whether the fields of t are named after branches instead of properties. A shape that is not a union
// can be from before the schema gained other branches.
func (s *shape) isUnionRow(t *schema.Type) bool {
	if s.class != union && (s.class == untyped || s.class == dictionary || slices.ContainsFunc(s.names, func(name string) bool { return hasField(t, name) })) {
		return false
	}
	return slices.ContainsFunc(s.choices(), func(b *shape) bool {
		return slices.ContainsFunc(t.Fields, func(f schema.Field) bool {
			return f.Name == b.name && (b.class != object || f.Type.Kind == schema.Struct || b.properties[f.Name] == nil && s.class == union)
		})
	})
}

// matches returns the branches of a union that accept a value.
func (s *shape) matches(v any) (found []*shape, _ error) {
	if s.class != union {
		return s.choices(), nil
	}
	for _, b := range s.branches {
		if b.accepts(v) {
			found = append(found, b)
		}
	}
	if len(found) == 0 || len(found) > 1 && s.exclusive {
		return nil, fmt.Errorf("the value matches %d of the schema's branches (%.200s), expected one", len(found), strings.Join(s.names, ", "))
	}
	return found, nil
}
