package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
)

// Columns returns the columns for the properties of a schema, or for the branches of its top-level union. They are
// nullable, because other versions of the schema may lack a property.
func Columns(s format.Schema) (*schema.Schema, error) {
	d, err := compile(s.Text, s.Needed)
	if err != nil {
		return nil, err
	}
	row, err := d.column(d.root, nil)
	if err != nil {
		return nil, err
	}
	if row.Kind != schema.Struct {
		return nil, errors.New("the JSON Schema does not describe an object with properties")
	}
	return schema.New(row.Fields...)
}

// column returns the type of a shape within the enclosing ones. A value that is recursive or too deep becomes JSON text.
func (d *document) column(s *shape, enclosing []*shape) (schema.Type, error) {
	text := schema.Of(schema.Utf8).Null()
	if err := d.resolve(s, 0); err != nil {
		return text, err
	}
	switch p := s.primitive; {
	case s.class == primitive && (p.kind != schema.Decimal || p.validScale()):
		return schema.Type{Kind: p.kind, Precision: p.precision, Scale: p.scale, Nullable: true}, nil
	case s.class <= primitive, len(enclosing) >= schema.MaxLevels-1, slices.ContainsFunc(enclosing, s.repeats):
		return text, nil
	}
	enclosing = append(enclosing, s)
	if s.items != nil {
		of, err := d.column(s.items, enclosing)
		if s.class == array {
			return schema.ListOf(of).Null(), err
		}
		return schema.MapOf(schema.Of(schema.Utf8), of).Null(), err
	}
	fields := make([]schema.Field, len(s.names))
	for i, name := range s.names {
		t, err := d.column(s.member(name), enclosing)
		if err != nil {
			return text, err
		}
		fields[i] = schema.Field{Name: name, Type: t}
	}
	return schema.StructOf(fields...).Null(), nil
}

// member returns a property or a branch, or nil.
func (s *shape) member(name string) *shape {
	if s.class != union {
		return s.properties[name]
	}
	if i := slices.Index(s.names, name); i >= 0 {
		return s.branches[i]
	}
	return nil
}

// repeats reports whether the members of two nested shapes come from the same subschemas.
func (s *shape) repeats(outer *shape) bool {
	if s.class != outer.class || s.items != nil {
		return s.class == outer.class && slices.Equal(s.items.parts, outer.items.parts)
	}
	return slices.EqualFunc(s.names, outer.names, func(a, b string) bool { return slices.Equal(s.member(a).parts, outer.member(b).parts) })
}

// derivedTitle marks the schemas that SchemaOf returns.
const derivedTitle = "WeirRecord"

// IsDerived reports whether a schema was derived from columns.
func IsDerived(text string) bool {
	var s struct {
		Title string `json:"title"`
	}
	return json.Unmarshal([]byte(text), &s) == nil && s.Title == derivedTitle
}

// SchemaOf derives a schema from columns. Its objects are closed and their properties optional, so that the registry
// accepts an added column as backward compatible.
func SchemaOf(columns *schema.Schema) (string, error) {
	row := schema.StructOf(columns.Fields...)
	root := derive(&row)
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", derivedTitle
	text, err := treeText(root)
	return string(text), err
}

type keywords = map[string]any

func deriveNullable(t *schema.Type) keywords {
	return keywords{"oneOf": []any{keywords{"type": typeNull}, derive(t)}}
}

func derive(t *schema.Type) keywords {
	switch t.Kind {
	case schema.Bool:
		return keywords{"type": typeBoolean}
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return keywords{"type": typeInteger, "connect.type": fmt.Sprint("int", integerBits[t.Kind])}
	case schema.Float32, schema.Float64:
		return keywords{"type": typeNumber, "connect.type": t.Kind.String()}
	case schema.Decimal:
		return keywords{"type": typeNumber, "title": connectDecimal, "connect.type": "bytes", "connect.version": 1,
			"connect.parameters": keywords{"scale": strconv.Itoa(t.Scale), "connect.decimal.precision": strconv.Itoa(t.Precision)}}
	case schema.Binary:
		return keywords{"type": typeString, "connect.type": "bytes"}
	case schema.Date32:
		return keywords{"type": typeString, "format": "date"}
	case schema.Timestamp, schema.DateTime:
		return keywords{"type": typeString, "format": "date-time"}
	case schema.List:
		return keywords{"type": typeArray, "items": deriveNullable(t.Elem)}
	case schema.Map:
		return keywords{"type": typeObject, "connect.type": "map", "additionalProperties": deriveNullable(t.Elem)}
	case schema.Struct:
		properties := keywords{}
		for i := range t.Fields {
			p := deriveNullable(&t.Fields[i].Type)
			p["connect.index"], properties[t.Fields[i].Name] = i, p
		}
		return keywords{"type": typeObject, "properties": properties, "additionalProperties": false}
	}
	return keywords{"type": typeString}
}
