package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A row that became a dead letter is missing from every column of a result. If a revision removes the expression or the
// source column that failed, a fresh run would contain that row, although the remaining columns mean the same as before.

// failures describes the dead letters of the running pipeline.
type failures deadletters.Failures

// mayNowSucceed reports whether a result can lack dead letters that its new query would not have.
func (f failures) mayNowSucceed(from, to *jobgraph.Graph, o outcome) bool {
	if len(f.Operators) == 0 && !f.Expired {
		return false
	}
	// The ID of a stateless operator depends on its configuration, so a dead letter can name one of an earlier revision.
	ofEarlierRevision := slices.ContainsFunc(f.Operators, func(id string) bool {
		_, _, ok := from.Operator(id)
		return !ok
	})
	return slices.ContainsFunc(relaxedOperators(from, to, o), func(u *jobgraph.Operator) bool {
		return f.Expired || f.affects(from, u, o.previous) || ofEarlierRevision && u.Kind != source.Kind
	})
}

// affects reports whether a result lacks records that an operator upstream of it has rejected.
func (f failures) affects(g *jobgraph.Graph, u *jobgraph.Operator, r *result) bool {
	if f.Columns[u.ID] == nil {
		return slices.Contains(f.Operators, u.ID)
	}
	flow := audience.New(g)
	return flow.Consumers.Closure(flow.Readers(u.ID, f.Columns[u.ID])...)[r.ID]
}

// relaxedOperators returns the operators of a result's previous revision that can fail in a way that the new ones cannot.
func relaxedOperators(from, to *jobgraph.Graph, o outcome) (relaxed []*jobgraph.Operator) {
	was, is, remaining := lineage.New(from, lineage.OfResults), lineage.New(to, lineage.OfResults), map[string]bool{}
	for _, u := range o.upstream {
		maps.Copy(remaining, fallibleSteps(is, u))
	}
	for _, u := range o.previous.upstream {
		for step := range fallibleSteps(was, u) {
			if !remaining[step] {
				relaxed = append(relaxed, u)
				break
			}
		}
	}
	return relaxed
}

// fallibleSteps identifies the columns that a source decodes, and those that a projection computes.
func fallibleSteps(t *lineage.Tracer, o *jobgraph.Operator) map[string]bool {
	steps := map[string]bool{}
	if o.Kind == source.Kind {
		for _, f := range lineage.OutputSchema(o, 0).Fields {
			steps[lineage.Fingerprint(o.ID, f.Name, f.Type.String())] = true
		}
	}
	for column, nullable := range registry.FactsOf(o).Computed {
		steps[lineage.Fingerprint(t.Output(o.ID).Columns[column], nullable)] = true
	}
	return steps
}

func (s *Service) failuresOf(ctx context.Context, p *catalog.Pipeline) (failures, error) {
	failed, err := s.letters.Failures(ctx, p)
	if err != nil {
		return failures{}, fmt.Errorf("cannot read the dead letters of pipeline %s: %w", p.Name, err)
	}
	return failures(failed), nil
}

// recoversRows reports whether a backfill may process rows of an existing result that became dead letters.
func (p *plan) recoversRows(f failures, o outcome) bool {
	if o.previous == nil || len(f.Operators) == 0 && !f.Expired {
		return false
	}
	otherCode := !slices.Equal(p.old.Current.Modules, p.modules)
	return f.mayNowSucceed(p.oldGraph, p.Graph, o) || slices.ContainsFunc(o.previous.upstream[1:], func(u *jobgraph.Operator) bool {
		if u.Kind == source.Kind {
			return slices.Contains(f.Operators, u.ID) && readingChange(p.oldGraph, p.Graph, u.ID) != ""
		}
		return slices.Contains(f.Operators, u.ID) && (o.fate == changed || otherCode)
	})
}
