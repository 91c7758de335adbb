package values

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Name is the name of the connector.
const Name = "values"

// Connector is the source of a VALUES clause. Only the SQL planner uses it.
var Connector = connector.Connector{
	Name: Name,
	Doc:  "Literal rows in a query.",
	Source: &connector.SourceKind{
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayGenerated},
		Spec: connector.Spec{Kind: "values source", Doc: "Literal rows in a query.", Fields: []connector.Field{
			{Name: "rows", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The rows, as JSON.", Required: true}}},
		About: func(connector.Values, *schema.Schema) (connector.SourceTraits, error) {
			return connector.SourceTraits{Bounded: true}, nil
		},
		Open: func(_ context.Context, _ connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			s, err := New(v.Text("rows"), rows)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			return s, nil
		},
	},
}
