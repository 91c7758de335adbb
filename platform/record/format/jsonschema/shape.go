package jsonschema

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strings"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/weirstream/weir/abi/schema"
)

// The JSON types.
const (
	typeNull    = "null"
	typeBoolean = "boolean"
	typeInteger = "integer"
	typeNumber  = "number"
	typeString  = "string"
	typeArray   = "array"
	typeObject  = "object"
)

// class is the way in which values map to a column.
type class uint8

const (
	untyped class = iota // any JSON, stored as text
	onlyNull
	primitive
	array
	dictionary
	object
	union
)

const (
	maxShapes     = 200_000 // of a schema, in which references multiply them
	maxUnionDepth = 16
)

// shape describes the values at one position of a record. Shapes are resolved on demand, because schemas can be recursive.
type shape struct {
	parts   []*validator.Schema // a value matches all of them
	options []*shape            // and, if there are any, one of these
	only    string              // the JSON type of a branch that comes from a list of types

	resolved bool
	err      error
	mapping
	name     string // as a branch of a union
	required bool   // as a property
}

// mapping is the result of resolving a shape.
type mapping struct {
	class      class
	primitive  primitiveType
	items      *shape // of an array or a dictionary
	names      []string
	properties map[string]*shape
	branches   []*shape
	exclusive  bool // oneOf
}

// flatten returns schemas together with the subschemas that they include through $ref and allOf.
func flatten(schemas []*validator.Schema) (all []*validator.Schema) {
	seen := map[*validator.Schema]bool{nil: true}
	var visit func(...*validator.Schema)
	visit = func(schemas ...*validator.Schema) {
		for _, s := range schemas {
			if !seen[s] {
				seen[s], all = true, append(all, s)
				visit(s.Ref)
				visit(s.AllOf...)
			}
		}
	}
	visit(schemas...)
	return all
}

// keyword returns the first value that the schemas have for a keyword.
func (d *document) keyword(all []*validator.Schema, name string) any {
	for _, s := range all {
		if v, ok := d.keywords[s][name]; ok {
			return v
		}
	}
	return nil
}

func (d *document) resolve(s *shape, depth int) error {
	if !s.resolved {
		s.resolved = true
		s.err = d.classify(s, depth)
	}
	return s.err
}

func (d *document) classify(s *shape, depth int) error {
	all := flatten(s.parts)
	if d.shapes += len(all); d.shapes > maxShapes || depth > maxUnionDepth {
		return errTooComplex
	}
	types := typesOf(all)
	if s.only != "" {
		types = []string{s.only}
	}
	branches, err := d.alternatives(s, all, types, depth)
	if err != nil {
		return err
	}
	switch {
	case len(types) > 1:
	case len(types) == 0 || types[0] == typeObject:
		if err := d.classifyObject(s, all, branches); err != nil {
			return err
		}
	case types[0] == typeNull:
		s.class = onlyNull
	case types[0] == typeArray:
		s.class, s.items = array, itemsOf(all)
	default:
		s.class, s.primitive = primitive, d.primitiveOf(all, types[0])
	}
	if s.class == untyped {
		s.combine(branches)
	}
	return nil
}

// typesOf returns the JSON types that all schemas allow, without null unless it is the only one. Empty means any type.
func typesOf(all []*validator.Schema) (types []string) {
	for _, s := range all {
		var own []string
		switch {
		case s.Types != nil:
			own = s.Types.ToStrings()
		case s.Const != nil:
			own = []string{typeOf(*s.Const)}
		case s.Enum != nil:
			for _, v := range s.Enum.Values {
				own = append(own, typeOf(v))
			}
		default:
			continue
		}
		if slices.Contains(own, typeNumber) {
			own = append(own, typeInteger)
		}
		types = slices.DeleteFunc(own, func(t string) bool { return types != nil && !slices.Contains(types, t) })
	}
	slices.Sort(types)
	types = slices.Compact(types)
	several, numbers := len(types) > 1, slices.Contains(types, typeNumber)
	return slices.DeleteFunc(types, func(t string) bool { return t == typeNull && several || t == typeInteger && numbers })
}

func typeOf(v any) string {
	switch v := v.(type) {
	case bool:
		return typeBoolean
	case string:
		return typeString
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return typeNumber
		}
		return typeInteger
	case []any:
		return typeArray
	case map[string]any:
		return typeObject
	}
	return typeNull
}

// itemsOf returns the shape of an array's elements. Those of a tuple are untyped.
func itemsOf(all []*validator.Schema) *shape {
	items := &shape{}
	for _, s := range all {
		older, _ := s.Items.(*validator.Schema)
		if each := cmp.Or(older, s.Items2020); each != nil && len(s.PrefixItems) == 0 {
			items.parts = append(items.parts, each)
		}
	}
	return items
}

// classifyObject leaves s untyped unless the schemas describe properties. An object also gets the properties of its branches.
func (d *document) classifyObject(s *shape, all []*validator.Schema, branches []*shape) error {
	values := &shape{}
	for _, part := range all {
		written, _ := d.keywords[part]["properties"].(map[string]any)
		for _, name := range d.order[identity(written)] {
			if of := part.Properties[name]; of != nil {
				p := s.property(name)
				p.parts = append(p.parts, of)
			}
		}
		if each, ok := part.AdditionalProperties.(*validator.Schema); ok && len(part.PatternProperties) == 0 {
			values.parts = append(values.parts, each)
		}
	}
	if len(s.names) == 0 {
		if len(values.parts) > 0 {
			s.class, s.items = dictionary, values
		}
		return nil
	}
	s.class = object
	d.sortProperties(s)
	s.mergeProperties(branches)
	for _, part := range all {
		for _, name := range part.Required {
			if p := s.properties[name]; p != nil {
				p.required = true
			}
		}
	}
	if d.shapes += len(s.names); d.shapes > maxShapes {
		return errTooComplex
	}
	return nil
}

// sortProperties restores the order of a Kafka Connect struct.
func (d *document) sortProperties(s *shape) {
	index := func(name string) int {
		return integerOr(d.keyword(s.properties[name].parts, "connect.index"), math.MaxInt)
	}
	slices.SortStableFunc(s.names, func(a, b string) int { return cmp.Compare(index(a), index(b)) })
}

func (s *shape) mergeProperties(branches []*shape) {
	for _, b := range branches {
		for _, name := range b.names {
			if b.class != object {
				break
			}
			if p := s.property(name); len(p.parts) == 0 {
				p.options = append(p.options, b.properties[name])
			}
		}
	}
}

// property returns the shape of a property, and adds the property if necessary.
func (s *shape) property(name string) *shape {
	if s.properties == nil {
		s.properties = map[string]*shape{}
	}
	if s.properties[name] == nil {
		s.properties[name], s.names = &shape{}, append(s.names, name)
	}
	return s.properties[name]
}

// accepts reports whether a value is valid for a shape.
func (s *shape) accepts(v any) bool {
	numeric := func(t string) string { return strings.Replace(t, typeInteger, typeNumber, 1) }
	return (s.only == "" || numeric(s.only) == numeric(typeOf(v))) &&
		!slices.ContainsFunc(s.parts, func(p *validator.Schema) bool { return p.Validate(v) != nil }) &&
		(s.options == nil || slices.ContainsFunc(s.options, func(o *shape) bool { return o.accepts(v) }))
}

func hasField(t *schema.Type, name string) bool {
	return slices.ContainsFunc(t.Fields, func(f schema.Field) bool { return f.Name == name })
}
