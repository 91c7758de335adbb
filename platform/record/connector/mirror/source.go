package mirror

import (
	"context"
	"errors"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// SourceKind returns the source of a mirror connector.
func SourceKind(spec connector.Spec) *connector.SourceKind {
	return &connector.SourceKind{
		Spec: spec,
		About: func(connector.Values, *schema.Schema) (connector.SourceTraits, error) {
			return connector.SourceTraits{Columns: Events, Needs: Events.Names()}, nil
		},
		LogKey: func(v connector.Values) string { return v.Text("url") + v.Text("schema_name") },
		Open: func(context.Context, connector.Env, connector.Values, *schema.Schema) (connector.Source, error) {
			return nil, errors.ErrUnsupported
		},
	}
}
