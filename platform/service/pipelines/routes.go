package pipelines

import (
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Route connects a view or a sink with other pipelines of its namespace. It names topics and views as "topic NAME" and
// "view NAME".
type Route struct {
	Kind, Name string   // as in weirv1.IncompleteResult
	Inputs     []string // from which the result is computed
	Output     string   // empty if the result is stored in an external system
}

// TopicRoute starts the name of a topic in a Route.
const TopicRoute = "topic "

func routesOf(g *jobgraph.Graph, reads []ViewRead) (routes []Route) {
	topicOf := func(o *jobgraph.Operator) string {
		if _, name, ok := strings.Cut(OwnTopic(o), "/"); ok {
			return TopicRoute + name
		}
		return ""
	}
	flow, inputs := omissions.NewFlow(g, view.Kind, sink.Kind), map[string][]string{}
	add := func(source, input string) {
		for _, result := range flow.Results(source) {
			inputs[result] = append(inputs[result], input)
		}
	}
	for _, o := range g.Operators() {
		if topic := topicOf(o); o.Kind == source.Kind && topic != "" {
			add(o.ID, topic)
		}
	}
	for _, r := range reads {
		add(r.Operator, "view "+r.View)
	}
	for _, o := range g.Operators() {
		if c := physical.As[view.Config](o); c != nil {
			routes = append(routes, Route{"view", c.Name, inputs[o.ID], "view " + c.Name})
		} else if o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID) {
			routes = append(routes, Route{"sink", strings.TrimPrefix(o.ID, planner.SinkID("")), inputs[o.ID], topicOf(o)})
		}
	}
	return routes
}
