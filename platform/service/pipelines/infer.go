package pipelines

import (
	"context"
	"encoding/json"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/record/connector"
)

// Infer adds the columns and collations that a SQL script leaves to external systems. It returns a *ProblemsError if that fails.
func (s *Service) Infer(ctx context.Context, namespace string, text []byte) ([]byte, error) {
	return s.InferAfter(ctx, namespace, text, nil, true)
}

// InferAfter is like Infer for a script that continues the state of a stored script. With rebuilds, the state is
// about to be rebuilt, so its keys can change.
func (s *Service) InferAfter(ctx context.Context, namespace string, text, previous []byte, rebuilds bool) ([]byte, error) {
	if s.Options.Describe == nil {
		return text, nil
	}
	describe := func(kind string, options json.RawMessage) (connector.Description, error) {
		return s.Options.Describe(ctx, namespace, kind, options)
	}
	keyedBy := previous
	if rebuilds {
		keyedBy = nil
	}
	inferred, problems := frontend.InferredAfter(frontend.Collated(text, keyedBy, describe), previous, describe)
	if len(problems) > 0 {
		return nil, &ProblemsError{Pipeline: frontend.ScriptName(text), Problems: problems}
	}
	return inferred, nil
}
