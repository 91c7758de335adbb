package project

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Schema is the recorded form of a connector.Description. Users commit it, so its JSON names are stable.
type Schema struct {
	Columns     string            `json:"columns,omitempty"`
	Key         []string          `json:"key,omitempty"`
	Options     map[string]string `json:"options,omitempty"`
	NativeTypes map[string]string `json:"native_types,omitempty"`
	ExactAsText []string          `json:"exact_as_text,omitempty"`
	// Sampled is set if the columns were inferred from JSON records.
	Sampled bool   `json:"sampled,omitempty"`
	Upserts string `json:"upserts,omitempty"`
}

// SchemaName identifies the external table that a source reads. It omits the server and the credentials, which differ between
// environments.
func SchemaName(kind string, options json.RawMessage) string {
	var values map[string]any
	_ = json.Unmarshal(options, &values) // the planner has encoded them
	spec, _ := connectors.SourceSpec(kind)
	parts := []string{kind}
	for _, option := range slices.Sorted(maps.Keys(values)) {
		if f, name := spec.Field(option); f != nil && f.Public && f.Role == connector.RoleLocation {
			parts = append(parts, fmt.Sprint(name, "=", values[option]))
		}
	}
	return strings.Join(parts, " ")
}

// SchemaOf returns the recorded form of a description.
func SchemaOf(d *connector.Description) (Schema, error) {
	s := Schema{Key: d.Key, Options: d.Options, NativeTypes: d.NativeTypes, ExactAsText: d.ExactAsText, Sampled: len(d.Sampled) > 0, Upserts: d.Upserts}
	columns := d.Columns
	if s.Sampled {
		fields := make([]schema.Field, len(d.Sampled))
		var err error
		for i, c := range d.Sampled {
			fields[i].Name = c.Name
			if fields[i].Type, err = c.Type.Columns(); err != nil {
				return s, fmt.Errorf("column %s: %w", c.Name, err)
			}
		}
		if columns, err = schema.New(fields...); err != nil {
			return s, err
		}
	}
	if columns != nil {
		s.Columns = columns.String()
	}
	return s, nil
}

// Description is the inverse of SchemaOf.
func (s *Schema) Description() (d connector.Description, err error) {
	d = connector.Description{Key: s.Key, Options: s.Options, NativeTypes: s.NativeTypes, ExactAsText: s.ExactAsText, Upserts: s.Upserts}
	if s.Columns == "" {
		return d, nil
	}
	if d.Columns, err = schema.Parse(s.Columns); err != nil || !s.Sampled {
		return d, err
	}
	for _, f := range d.Columns.Fields {
		t, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return d, fmt.Errorf("column %s: %w", f.Name, err)
		}
		d.Sampled = append(d.Sampled, jsonsample.Column{Name: f.Name, Type: t})
	}
	d.Columns = nil
	return d, nil
}
