package deploy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planVersion returns the plan version for a script that sets none: the latest if replan is set, and otherwise that
// of the pipeline it replaces. A new pipeline has the default version of the catalog's level.
func (s *Service) planVersion(ctx context.Context, namespace string, text []byte, replan bool) (planversion.Version, error) {
	old, ok := s.Catalog().PipelineNamed(namespace, frontend.ScriptName(text))
	switch {
	case replan:
		return planversion.Latest, nil
	case !ok:
		return planversion.Default(s.Catalog().Settings.Level), nil
	}
	g, err := s.StoredGraph(ctx, old.Current.Graph)
	if err != nil {
		return 0, err
	}
	return planversion.Of(g), nil
}

// parseLike parses a pipeline with the plan version of the job graph whose state it continues from.
func parseLike(g *jobgraph.Graph, namespace string, text []byte) (*pipelinespec.Pipeline, error) {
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
	return s.planText(ctx, p.namespace, string(p.text), planversion.V1)
}

// warnOfChangedJoins names the joins that only the new plan version recognizes as interval joins. Their results differ
// for late rows and for unmatched rows of outer joins.
func (p *planned) warnOfChangedJoins() {
	if p.oldGraph == nil || p.oldGraph.PlanVersion == p.Graph.PlanVersion {
		return
	}
	joins := func(g *jobgraph.Graph) map[string]*jobgraph.Operator {
		found, traced := map[string]*jobgraph.Operator{}, lineage.New(g, lineage.OfState)
		for _, o := range g.Operators() {
			if o.Kind == equijoin.IntervalKind {
				found[traced.Output(o.ID).Rows()] = o
			}
		}
		return found
	}
	name := func(these, others map[string]*jobgraph.Operator, format string) {
		for _, meaning := range slices.Sorted(maps.Keys(these)) {
			if others[meaning] == nil && len(these) > len(others) {
				p.warn("", format, planner.Title(these[meaning]))
			}
		}
	}
	was, is := joins(p.oldGraph), joins(p.Graph)
	name(is, was, "%s was a regular join; it now drops late rows, and an outer join emits unmatched rows only after the watermark has passed")
	name(was, is, "%s becomes a regular join, which stores all rows and retracts unmatched rows of an outer join")
}
