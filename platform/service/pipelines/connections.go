package pipelines

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Endpoint describes the system that a source or sink is connected to, for display.
func Endpoint(o *jobgraph.Operator) string {
	kind, options := Connection(o)
	switch kind {
	case connectors.Topic:
		return "topic " + options.Topic
	case connectors.File:
		return "file " + options.Path
	}
	return SystemName(o)
}

// SystemName returns the connector name that messages show for a source or sink.
func SystemName(o *jobgraph.Operator) string {
	c := lineage.ConnectorOf(o)
	return connectors.SystemName(c.Kind, c.Settings())
}

// Location is where an operator's connector reads or writes.
type Location struct {
	Topic string `json:"topic"` // namespace/name
	Path  string `json:"path"`
}

// Connection returns the endpoint of a source or sink. It is empty for other operators.
func Connection(o *jobgraph.Operator) (kind string, at Location) {
	var c struct {
		Connector string          `json:"connector"`
		Options   json.RawMessage `json:"options"`
	}
	if o.Kind != source.Kind && o.Kind != sink.Kind || json.Unmarshal(o.Config, &c) != nil {
		return "", at
	}
	if len(c.Options) > 0 && json.Unmarshal(c.Options, &at) != nil {
		return "", Location{}
	}
	return c.Connector, at
}

func AnyOperator(g *jobgraph.Graph, is func(*jobgraph.Operator) bool) bool {
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			if is(&g.Stages[i].Operators[j]) {
				return true
			}
		}
	}
	return false
}
