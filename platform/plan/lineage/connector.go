package lineage

import (
	"encoding/json"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Connector is the part of a source's or sink's configuration that describes the external system.
type Connector struct {
	Kind    string         `json:"connector"`
	Options map[string]any `json:"options"`
	IsSink  bool           `json:"-"`
}

// ConnectorOf returns the connector of a source or sink, and the zero value for other operators.
func ConnectorOf(o *jobgraph.Operator) (c Connector) {
	if c.IsSink = o.Kind == sink.Kind; c.IsSink || o.Kind == source.Kind {
		_ = json.Unmarshal(o.Config, &c) // the planner has validated it
	}
	return c
}

// SourceCapabilities returns the capabilities of a source, and none for other operators.
func (c Connector) SourceCapabilities() (none connector.SourceCapabilities) {
	if c.IsSink {
		return none
	}
	return connectors.SourceCapabilities(c.Kind)
}

// SinkCapabilities returns the capabilities of a sink, and none for other operators.
func (c Connector) SinkCapabilities() (none connector.SinkCapabilities) {
	if !c.IsSink {
		return none
	}
	return connectors.SinkCapabilities(c.Kind)
}

// Settings returns the options with their roles.
func (c Connector) Settings() connector.Settings { return c.SettingsFor(nil) }

// SettingsFor is like Settings, but omits the options that affect none of the columns.
func (c Connector) SettingsFor(columns *schema.Schema) connector.Settings {
	if c.Kind == "" {
		return connector.Settings{}
	}
	return c.Spec().Settings(c.Options, columns)
}

// Spec returns the declaration of the options.
func (c Connector) Spec() connector.Spec {
	specOf := connectors.SourceSpec
	if c.IsSink {
		specOf = connectors.SinkSpec
	}
	spec, _ := specOf(c.Kind) // the options of an unknown connector have no declared role
	return spec
}

// Location identifies the data that a source reads or a sink writes. The server is not part of it, because that also changes
// when the same data moves.
func (c Connector) Location() string { return LocationOf(c.Kind, c.Settings()) }

// LocationOf is like Connector.Location for given settings.
func LocationOf(kind string, s connector.Settings) string {
	parts := s.With(connector.RoleLocation)
	if url := s["url"]; url.Role == connector.RoleAddress && !s.Has("database") && !isURLList(plainAddress(url.Value)) {
		if _, database, _ := strings.Cut(plainAddress(url.Value), "/"); database != "" {
			parts["database"] = database
		}
	}
	return Fingerprint(kind, parts)
}

// isURLList reports whether an address consists of several URLs, as opposed to one URL with any number of hosts.
func isURLList(address string) bool {
	_, path, _ := strings.Cut(address, "/")
	return strings.Contains(address, ";") || strings.Contains(path, ",") || strings.Contains(address, ",") && strings.Contains(address, "://")
}

// Address identifies the server. Different addresses can still belong to one server.
func (c Connector) Address() string {
	parts := c.Settings().With(connector.RoleAddress)
	for name, value := range parts {
		parts[name] = plainAddress(value)
	}
	return Fingerprint(parts)
}

// Hosts returns the hosts in the address, with their ports. It is empty if the address consists of several options.
func (c Connector) Hosts() (hosts []string) {
	parts := c.Settings().With(connector.RoleAddress)
	if len(parts) != 1 {
		return nil
	}
	for _, list := range parts {
		list, _, _ = strings.Cut(list, "?")
		for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ';' || r == ' ' }) {
			host, _, _ := strings.Cut(plainAddress(entry), "/")
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// plainAddress returns an address without the parts that commonly differ between spellings.
func plainAddress(text string) string {
	text, _, _ = strings.Cut(strings.TrimPrefix(text, "jdbc:"), "?")
	if _, rest, ok := strings.Cut(text, "://"); ok {
		text = rest
	}
	return strings.ReplaceAll(strings.TrimSuffix(text, "/"), "localhost", "127.0.0.1")
}

// StoredLocations returns the digests that can identify a sink's destination in jobgraph.Graph.FormerDestinations, starting
// with the one to store. Released graphs contain digests that omit some location options, such as the name of a queue.
func (c Connector) StoredLocations() []string {
	s := c.Settings()
	parts, omitted := []any{c.Kind}, s.With(connector.RoleLocation)
	for _, name := range connectors.ReleasedLocationOptions {
		var value any
		if s.Has(name) {
			value = s.Text(name)
		}
		parts = append(parts, value)
		delete(omitted, name)
	}
	released := Fingerprint(parts...)
	if _, database, _ := strings.Cut(plainAddress(s.Text("url")), "/"); database != "" {
		released = Fingerprint(released, database)
	}
	if len(omitted) == 0 {
		return []string{released}
	}
	return []string{Fingerprint(released, omitted), released}
}

// MarkedPlace identifies the table of a sink and the table of its marks, regardless of the server. It is empty unless a missing
// mark proves that a server lacks the sink's earlier rows.
func (c Connector) MarkedPlace() string {
	if !c.SinkCapabilities().SQLTable {
		return ""
	}
	return Fingerprint(c.Location(), c.Settings().Text("checkpoint_table"))
}
