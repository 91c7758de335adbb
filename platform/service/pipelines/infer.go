package pipelines

import (
	"context"
	"encoding/json"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/record/connector"
)

// Infer adds the columns that a SQL script leaves to external systems. It returns a *ProblemsError if that fails.
func (s *Service) Infer(ctx context.Context, namespace string, text []byte) ([]byte, error) {
	return s.InferAfter(ctx, namespace, text, nil)
}

// InferAfter is like Infer for a script that continues the state of a stored script.
func (s *Service) InferAfter(ctx context.Context, namespace string, text, previous []byte) ([]byte, error) {
	if s.Options.Describe == nil {
		return text, nil
	}
	inferred, problems := frontend.InferredAfter(text, previous, func(kind string, options json.RawMessage) (connector.Description, error) {
		return s.Options.Describe(ctx, namespace, kind, options)
	})
	if len(problems) > 0 {
		return nil, &ProblemsError{Pipeline: frontend.ScriptName(text), Problems: problems}
	}
	return inferred, nil
}
