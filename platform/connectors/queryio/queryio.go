// Package queryio declares the sources and the sink that exist only in ad hoc queries. The query service opens them
// itself, so their Open functions fail.
package queryio

import (
	"context"
	"errors"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// The names of the connectors.
const (
	ViewName   = "view_snapshot"
	StateName  = "state"
	ResultName = "result"
)

// View reads a materialized view at one checkpoint.
var View = checkpointSource(ViewName, "The rows of a materialized view.", connector.Field{Name: "view", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The view name.", Required: true})

// State reads the state of a pipeline's operator.
var State = checkpointSource(StateName, "The state of a pipeline's operator.",
	connector.Field{Name: "pipeline", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The pipeline.", Required: true},
	connector.Field{Name: "operator", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The operator.", Required: true},
	connector.Field{Name: "at", Type: connector.Text, Role: connector.RoleSelection, Public: true, Doc: "A checkpoint or a savepoint. The default is the latest checkpoint."})

// checkpointSource declares a source that reads from a checkpoint.
func checkpointSource(name, doc string, fields ...connector.Field) connector.Connector {
	return connector.Connector{Name: name, Doc: doc, Source: &connector.SourceKind{
		Spec: connector.Spec{Kind: name + " source", Doc: doc, Fields: fields},
		About: func(connector.Values, *schema.Schema) (connector.SourceTraits, error) {
			return connector.SourceTraits{Bounded: true}, nil
		},
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema) (connector.Source, error) {
			return nil, connector.InvalidConfig(errors.New("this source can be used only in queries; run the query with weir sql"))
		},
	}}
}

// Result returns rows to the client that runs a query.
var Result = connector.Connector{
	Name: ResultName,
	Doc:  "Returns rows to the client that runs the query.",
	Sink: &connector.SinkKind{
		Spec: connector.Spec{Kind: "result", Doc: "Returns rows to the client that runs the query."},
		About: func(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
			return connector.SinkTraits{Takes: []connector.Mode{connector.Retract, connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}, nil
		},
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return nil, connector.InvalidConfig(errors.New("query results can be returned only to a client; run the query with weir sql"))
		},
	},
}
