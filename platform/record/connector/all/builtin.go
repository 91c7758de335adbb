package all

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/replies"
	"github.com/weirstream/weir/platform/record/connector/topic"
	"github.com/weirstream/weir/platform/record/connector/values"
)

var valuesConnector = connector.Connector{
	Name: Values,
	Doc:  "Literal rows in a query.",
	Source: &connector.SourceKind{
		Spec: connector.Spec{Kind: "values source", Doc: "Literal rows in a query.", Fields: []connector.Field{
			{Name: "rows", Type: connector.Text, Public: true, Doc: "The rows, as JSON.", Required: true}}},
		About: func(connector.Values, *schema.Schema) (connector.SourceTraits, error) {
			return connector.SourceTraits{Bounded: true}, nil
		},
		Open: func(_ context.Context, _ connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			s, err := values.New(v.Text("rows"), rows)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			return s, nil
		},
	},
}

var viewConnector = kept(View, "The rows of a materialized view.", connector.Field{Name: "view", Type: connector.Text, Public: true, Doc: "The view name.", Required: true})

var stateConnector = kept(State, "The state of a pipeline's operator.",
	connector.Field{Name: "pipeline", Type: connector.Text, Public: true, Doc: "The pipeline.", Required: true},
	connector.Field{Name: "operator", Type: connector.Text, Public: true, Doc: "The operator.", Required: true},
	connector.Field{Name: "at", Type: connector.Text, Public: true, Doc: "A checkpoint or a savepoint. The default is the latest checkpoint."})

// kept is a source of what stands in checkpoints, which the service of queries opens itself.
func kept(name, doc string, fields ...connector.Field) connector.Connector {
	return connector.Connector{Name: name, Doc: doc, Source: &connector.SourceKind{
		Spec: connector.Spec{Kind: name + " source", Doc: doc, Fields: fields},
		About: func(connector.Values, *schema.Schema) (connector.SourceTraits, error) {
			return connector.SourceTraits{Bounded: true}, nil
		},
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema) (connector.Source, error) {
			return nil, connector.InvalidConfig(errors.New("this source is only available in queries; use weir sql"))
		},
	}}
}

var resultConnector = connector.Connector{
	Name: Result,
	Doc:  "Returns rows to the client that runs the query.",
	Sink: &connector.SinkKind{
		Spec: connector.Spec{Kind: "result", Doc: "Returns rows to the client that runs the query."},
		About: func(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
			return connector.SinkTraits{Takes: []connector.Mode{connector.Retract, connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}, nil
		},
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return nil, connector.InvalidConfig(errors.New("query results can only be returned to a client; run the query with weir sql"))
		},
	},
}

var repliesConnector = connector.Connector{
	Name: Replies,
	Doc:  "Sends the replies of function calls to their callers.",
	Sink: &connector.SinkKind{
		Spec: connector.Spec{Kind: "replies", Doc: "Sends the replies of function calls to their callers."},
		About: func(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
			return connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.AtLeastOnce}}, nil
		},
		Open: openReplies,
	},
}

func openReplies(_ context.Context, env connector.Env, _ connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	if plan.Guarantee != connector.AtLeastOnce {
		return nil, connector.InvalidConfig(fmt.Errorf("replies are sent immediately, so the guarantee must be %s", connector.AtLeastOnce))
	}
	s, err := replies.New(env.Ours.(topic.Cluster).NATS, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s, nil
}
