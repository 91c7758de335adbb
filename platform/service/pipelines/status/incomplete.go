package status

import (
	"context"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// List returns a namespace's pipelines by name, with their incomplete results.
func (s *Service) List(ctx context.Context, r *weirv1.ListPipelinesRequest) (*weirv1.ListPipelinesResponse, error) {
	out, err := s.Service.List(ctx, r)
	var listed []*weirv1.Pipeline
	var stored []*catalog.Pipeline
	for _, m := range out.GetPipelines() {
		if p, ok := s.Catalog().Pipeline(m.GetUid()); ok {
			listed, stored = append(listed, m), append(stored, p)
		}
	}
	for i, report := range s.completeness.All(ctx, stored) {
		listed[i].Incomplete = report.Results
	}
	return out, err
}

// addIncomplete adds the incomplete results to a status, and a warning for each cause.
func (s *Service) addIncomplete(ctx context.Context, p *catalog.Pipeline, out *weirv1.PipelineStatus) {
	report, facts := s.completeness.Check(ctx, p), &diagnose.Facts{Name: p.Name}
	out.Pipeline.Incomplete = report.Results
	addOmissions(facts, report)
	for _, c := range facts.Omissions() {
		for _, o := range out.GetOperators() {
			if o.GetOperator() == c.Operator {
				named := jobgraph.Operator{ID: c.Operator, Label: o.GetLabel(), Line: int(o.GetLine())}
				c.Text = strings.Replace(c.Text, " "+c.Operator, " "+named.Title(), 1)
			}
		}
		out.Warnings = append(out.Warnings, warningOf(c))
	}
}

func addOmissions(f *diagnose.Facts, report *completeness.Report) {
	for _, o := range report.Operators {
		f.DeadLetters += o.DeadLetters
		if o.Late > 0 {
			f.LateRows = append(f.LateRows, diagnose.LateRows{Operator: o.ID, Rows: o.Late})
		}
		if o.Gaps > 0 {
			f.InputGaps = append(f.InputGaps, diagnose.InputGaps{Source: o.ID, Gaps: o.Gaps})
		}
	}
	for _, r := range report.Results {
		if !r.GetUnknown() { // an unavailable object store is a cause of its own
			f.Incomplete = append(f.Incomplete, r.GetMessage())
		}
	}
}
