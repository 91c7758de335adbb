package completeness

import (
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A pipeline's counts end with it. The methods in this file find the rows that stay missing after a deletion or a backfill.

// MarkedReader describes a pipeline that reads a topic to which an incomplete sink of p has written, or returns an empty string.
func (s *Service) MarkedReader(ctx context.Context, p *catalog.Pipeline) string {
	uses, err := s.base.UsesOf(ctx, p)
	if err != nil {
		return ""
	}
	var report *Report
	for other := range s.base.Catalog().Pipelines(p.Namespace) {
		theirs, err := s.base.UsesOf(ctx, other)
		if err != nil || other.UID == p.UID {
			continue
		}
		for _, route := range uses.Routes {
			reads := func(r pipelines.Route) bool { return slices.Contains(r.Inputs, route.Output) }
			if route.Kind != kindSink || !slices.ContainsFunc(theirs.Routes, reads) {
				continue
			}
			if report == nil {
				report = s.Of(ctx, p)
			}
			if r := report.find(route.Kind, route.Name); r != nil {
				return fmt.Sprintf("pipeline %s reads %s, and %s", other.Name, route.Output, r.GetMessage())
			}
		}
	}
	return ""
}

// LacksInput reports whether some input has never reached a sink. The rows that the sink itself has rejected do not count,
// because their dead letters outlast a backfill.
func (s *Service) LacksInput(ctx context.Context, p *catalog.Pipeline, sinkID string) bool {
	report := s.own(ctx, p)
	if report.layout == nil {
		return false
	}
	name := report.layout.names[sinkID]
	r := report.find(name.kind, name.name)
	var rejected uint64
	if at := slices.IndexFunc(report.Operators, func(o Operator) bool { return o.ID == sinkID }); at >= 0 {
		rejected = report.Operators[at].DeadLetters
	}
	return r.GetDeadLetters() > rejected || r.GetLateRows()+r.GetInputGaps() > 0 || r.GetNotBackfilled()
}

// find returns nil if a result is complete.
func (r *Report) find(kind, name string) *weirv1.IncompleteResult {
	for _, result := range r.Results {
		if result.GetKind() == kind && result.GetName() == name && !result.GetUnknown() {
			return result
		}
	}
	return nil
}
