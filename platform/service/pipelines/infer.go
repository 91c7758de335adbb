package pipelines

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Inference describes the script of an ad hoc query.
type Inference struct {
	// Persistent is set if the script cannot choose the options of its tables. Any caller can then read their collations, because
	// the query makes the same connections.
	Persistent bool
	// Draft is set if the script is only validated, so its databases need not be reachable.
	Draft bool
}

// Infer adds the columns and collations that a SQL script leaves to external systems. It returns a *ProblemsError if that fails.
func (s *Service) Infer(ctx context.Context, namespace string, script *frontend.Script, how Inference) (*frontend.Script, error) {
	if s.Options.Describe == nil {
		return script, nil
	}
	reader := auth.From(ctx)
	if how.Persistent {
		reader.Role = catalog.RoleDeploy
	}
	describe := s.describer(auth.With(ctx, reader), namespace)
	collated := script.Collated(nil, func(kind string, options json.RawMessage) (connector.Description, error) {
		d, err := describe(kind, options)
		if how.Draft {
			err = nil
		}
		return d, err
	})
	return s.inferColumns(ctx, namespace, collated, nil, true)
}

// InferAfter is like Infer for a pipeline that continues the state of a stored script. With rebuilds, the state is
// about to be rebuilt, so its keys can change.
func (s *Service) InferAfter(ctx context.Context, namespace string, script, previous *frontend.Script, rebuilds bool) (*frontend.Script, error) {
	if s.Options.Describe == nil {
		return script, nil
	}
	keyedBy := previous
	if rebuilds {
		keyedBy = nil
	}
	return s.inferColumns(ctx, namespace, script.Collated(keyedBy, s.describer(ctx, namespace)), previous, rebuilds)
}

func (s *Service) inferColumns(ctx context.Context, namespace string, script, previous *frontend.Script, rebuilds bool) (*frontend.Script, error) {
	inferred, problems := script.InferredAfter(previous, rebuilds, s.describer(ctx, namespace))
	if len(problems) > 0 {
		return nil, &ProblemsError{Pipeline: script.Name(), Problems: problems}
	}
	return inferred, nil
}

func (s *Service) describer(ctx context.Context, namespace string) sqlfile.Describer {
	return func(kind string, options json.RawMessage) (connector.Description, error) {
		if kind == viewsource.Name {
			return s.describeView(ctx, namespace, options)
		}
		return s.Options.Describe(ctx, namespace, kind, options)
	}
}

func (s *Service) describeView(ctx context.Context, namespace string, options json.RawMessage) (connector.Description, error) {
	var source struct{ View string }
	if err := json.Unmarshal(options, &source); err != nil {
		return connector.Description{}, err
	}
	views, err := s.Views(ctx, namespace)
	if at := slices.IndexFunc(views, func(v View) bool { return v.Name == source.View }); at >= 0 {
		return connector.Description{Columns: views[at].Input, NativeTypes: views[at].NativeTypes}, nil
	}
	return connector.Description{}, cmp.Or(err, catalog.ErrNotFound)
}
