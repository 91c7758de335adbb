package lineage

import (
	"encoding/json"
	"path"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Connector is the part of a source's or sink's configuration that describes the external system.
type Connector struct {
	Kind    string         `json:"connector"`
	Options map[string]any `json:"options"`
}

// ConnectorOf returns the connector of a source or sink, and the zero value for other operators.
func ConnectorOf(o *jobgraph.Operator) (c Connector) {
	if o.Kind == source.Kind || o.Kind == sink.Kind {
		_ = json.Unmarshal(o.Config, &c) // the planner has validated it
	}
	return c
}

// locationOptions select a table or a topic within a system. Addresses are not among
// them: they also change when the same data moves to another server.
var locationOptions = []string{"topic", "path", "database", "table", "index", "hashes", "stream", "subject", "exchange"}

// Location identifies the data that a source reads or a sink writes.
func (c Connector) Location() string {
	parts := []any{c.Kind}
	for _, name := range locationOptions {
		value := c.Options[name]
		if text, ok := value.(string); ok && c.Kind == "sqlite" {
			if value = strings.ToLower(text); name == "path" { // table names ignore case
				value = path.Clean(text)
			}
		}
		if in, _ := c.Options["schema_name"].(string); name == "table" && in != "" && in != "public" {
			if table, _ := value.(string); !strings.Contains(table, ".") {
				value = in + "." + table
			}
		}
		if name == "topic" && c.HasSeveralTopics() { // the positions name their topics, so they stay valid if the list changes
			value = nil
		}
		parts = append(parts, value)
	}
	if c.Kind == connectors.Values {
		parts = append(parts, c.Options["rows"])
	}
	return Fingerprint(parts...)
}

// HasSeveralTopics reports whether the connector reads a list or a pattern of Kafka topics.
func (c Connector) HasSeveralTopics() bool {
	topic, _ := c.Options["topic"].(string)
	return c.Kind == "kafka" && (strings.Contains(topic, ";") || c.Options["topic_pattern"] != nil)
}
