package pipelines

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/lineage"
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
	Topic string // namespace/name
	Path  string
}

// Connection returns the endpoint of a source or sink. It is empty for other operators.
func Connection(o *jobgraph.Operator) (kind string, at Location) {
	c := lineage.ConnectorOf(o)
	at.Topic, _ = c.Options["topic"].(string)
	at.Path, _ = c.Options["path"].(string)
	return c.Kind, at
}

// OwnTopic returns the topic of this cluster that an operator reads or writes, as namespace/name, or an empty string.
func OwnTopic(o *jobgraph.Operator) string {
	if kind, at := Connection(o); kind == connectors.Topic {
		return at.Topic
	}
	return ""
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
