package conntest

import (
	"context"
	"encoding/json"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
)

// Describe returns the schema of a source.
func (s *Service) Describe(ctx context.Context, r *weirv1.DescribeSourceRequest) (*weirv1.DescribeSourceResponse, error) {
	d, err := s.options.Describe(ctx, topics.Namespace(r.GetNamespace()), r.GetConnector(), json.RawMessage(r.GetOptionsJson()))
	if err != nil {
		return nil, problem.Refuse(pipelines.ErrRefused, "%v", err)
	}
	schema, err := project.SchemaOf(&d)
	if err != nil {
		return nil, fmt.Errorf("record the schema: %w", err)
	}
	text, err := json.Marshal(schema)
	return &weirv1.DescribeSourceResponse{SchemaJson: string(text)}, err
}
