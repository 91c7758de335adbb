package all

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// Register adds the connectors of a custom build. It must return before any other function of this package is called.
func Register(custom ...connector.Connector) error {
	for _, c := range custom {
		if err := validateCustom(&c); err != nil {
			return fmt.Errorf("cannot register connector %q: %w", c.Name, err)
		}
		connectors = append(connectors, withDefaultRoles(c))
	}
	return nil
}

func validateCustom(c *connector.Connector) error {
	for _, name := range append([]string{c.Name}, c.Also...) {
		if name == "" {
			return errors.New("the connector name is empty")
		}
		if _, err := find(name); err == nil || leftOut[name] {
			return fmt.Errorf("the name %q is already used by another connector", name)
		}
	}
	switch {
	case c.Source == nil && c.Sink == nil && c.Lookup == nil:
		return errors.New("the connector must define a Source, a Sink or a Lookup")
	case c.Source != nil && (c.Source.About == nil || c.Source.Open == nil):
		return errors.New("the connector must set both Source.About and Source.Open")
	case c.Sink != nil && (c.Sink.About == nil || c.Sink.Open == nil):
		return errors.New("the connector must set both Sink.About and Sink.Open")
	case c.Lookup != nil && c.Lookup.Open == nil:
		return errors.New("the connector must set Lookup.Open")
	}
	return nil
}

// These are the roles of a custom connector's options that declare none.
var (
	defaultSinkRoles = map[connector.Role][]string{
		connector.RoleLocation: ReleasedLocationOptions,
		connector.RoleAddress:  {"url", "brokers", "catalog"},
		connector.RoleKey:      {"key_prefix"},
		connector.RoleEncoding: {"value_fields"},
	}
	defaultSourceRoles = map[connector.Role][]string{
		connector.RoleLocation:  ReleasedLocationOptions,
		connector.RoleSelection: {"start", "start_offsets", "start_millis", "topic_pattern", "isolation", "snapshot"},
		connector.RoleEnd:       {"bounded"},
		connector.RoleEncoding: {
			"format", "message", "header", "key_format", "key_columns", "key_prefix", "value_fields",
			"time_unit", "null", "delimiter", "encoding", "empty_as_string", "json_as_string", "ignore_bad_values", "decimal_separator", "date_order",
		},
	}
)

// ReleasedLocationOptions identified a table or a topic before options had roles. Stored digests depend on their order.
var ReleasedLocationOptions = []string{"topic", "path", "database", "table", "index", "hash_prefix", "stream", "subject", "exchange"}

// withDefaultRoles returns a copy of a custom connector in which the options without a role have that of their name.
func withDefaultRoles(c connector.Connector) connector.Connector {
	if c.Source != nil {
		source := *c.Source
		source.Spec, c.Source = withRoles(source.Spec, defaultSourceRoles), &source
	}
	if c.Sink != nil {
		sink := *c.Sink
		sink.Spec, c.Sink = withRoles(sink.Spec, defaultSinkRoles), &sink
	}
	if c.Lookup != nil {
		lookup := *c.Lookup
		lookup.Spec, c.Lookup = withRoles(lookup.Spec, nil), &lookup
	}
	return c
}

func withRoles(spec connector.Spec, roles map[connector.Role][]string) connector.Spec {
	spec.Fields = slices.Clone(spec.Fields)
	for i := range spec.Fields {
		f := &spec.Fields[i]
		if f.Role != connector.RoleUndeclared {
			continue
		}
		f.Role = connector.RoleTuning
		for role, names := range roles {
			if slices.Contains(names, f.Name) {
				f.Role = role
			}
		}
	}
	return spec
}
