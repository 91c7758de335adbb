package deploy

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planVersion returns the plan version for a script that sets none: that of the pipeline it replaces, or the latest.
func (s *Service) planVersion(ctx context.Context, namespace string, text []byte) (planversion.Version, error) {
	old, ok := s.Catalog().PipelineNamed(namespace, frontend.ScriptName(text))
	if !ok {
		return planversion.Latest, nil
	}
	g, err := s.StoredGraph(ctx, old.Current.Graph)
	if err != nil {
		return 0, err
	}
	return planversion.Of(g), nil
}

// parseLike parses a pipeline with the plan version of the job graph whose state it continues from.
func parseLike(g *jobgraph.Graph, namespace string, text []byte) (*pipelinefile.File, error) {
	file, problems := frontend.ParseVersion(text, nil, planversion.Of(g))
	if len(problems) > 0 {
		return nil, &pipelines.ProblemsError{Pipeline: frontend.ScriptName(text), Problems: problems}
	}
	file.Namespace.Value = namespace
	return file, nil
}

// fitCluster plans a new pipeline again with version 1 if a process in the cluster does not support a later one.
func (s *Service) fitCluster(ctx context.Context, p *planned) (*planned, error) {
	if p.old != nil || planversion.Of(p.Graph) == planversion.V1 {
		return p, nil
	}
	if err := s.Options.Node.Raise(ctx, catalog.LevelPlanVersion2); !errors.Is(err, catalog.ErrOlder) {
		return p, err
	}
	return s.planAs(ctx, p.namespace, string(p.text), planversion.V1)
}
