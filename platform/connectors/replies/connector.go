package replies

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/record/connector"
)

// Name is the name of the connector.
const Name = "replies"

// Connector is the sink for replies to function calls. Only the planner uses it.
var Connector = connector.Connector{
	Name: Name,
	Doc:  "Sends the replies of function calls to their callers.",
	Sink: &connector.SinkKind{
		Capabilities: connector.SinkCapabilities{Discards: true},
		Spec:         connector.Spec{Kind: "replies", Doc: "Sends the replies of function calls to their callers."},
		About: func(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
			return connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.AtLeastOnce}}, nil
		},
		Open: openSink,
	},
}

func openSink(_ context.Context, env connector.Env, _ connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	if plan.Guarantee != connector.AtLeastOnce {
		return nil, connector.InvalidConfig(fmt.Errorf("the delivery guarantee must be %s, because replies are sent immediately", connector.AtLeastOnce))
	}
	s, err := New(env.Ours.(topic.Cluster).NATS, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}
