package changesets

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Preview plans a deployment, and sends the stored rows that it would change. The last message contains the plan.
func (s *Service) Preview(ctx context.Context, r *weirv1.PreviewChangeSetRequest, send func(*weirv1.PreviewChangeSetResponse) error) error {
	request, invalid, err := s.requestOf(ctx, r.GetNamespace(), r.GetDeployment())
	if err != nil {
		return err
	}
	if invalid != nil {
		return send(&weirv1.PreviewChangeSetResponse{Objects: invalid})
	}
	if err := s.pushInlineFunctions(ctx, request); err != nil {
		return err
	}
	var rows func([]*weirv1.PreviewRow) error
	if r.GetAllRows() {
		rows = func(page []*weirv1.PreviewRow) error { return send(&weirv1.PreviewChangeSetResponse{Rows: page}) }
	}
	p, err := s.review(ctx, request)
	if err == nil && Refusal(p.objects()) == nil {
		err = p.preview(ctx, rows)
	}
	if err != nil {
		return err
	}
	return send(&weirv1.PreviewChangeSetResponse{Objects: p.objects()})
}

// preview adds a report to each pipeline that is built before the switch, or that receives the differences of such a pipeline.
func (p *plan) preview(ctx context.Context, rows func([]*weirv1.PreviewRow) error) error {
	affected, err := p.affectedByRebuilds(ctx)
	if err != nil {
		return err
	}
	var nodes []*node
	var steps []deploy.PreviewStep
	var empty []string
	for _, t := range p.newTopics {
		empty = append(empty, catalog.Key(t.GetNamespace(), t.GetName()))
	}
	for _, n := range affected.order {
		if plan := affected.plans[n]; len(n.after)+len(plan.Rewritten)+len(pipelines.FunctionTypes(plan.Graph)) > 0 {
			nodes = append(nodes, n)
			steps = append(steps, deploy.PreviewStep{Name: n.GetName(), Pipeline: n.existing, Plan: plan, Empty: empty, Topics: affected.topics[n], Rows: rows})
		}
	}
	if len(steps) == 0 {
		return nil
	}
	reports, err := p.Compare(ctx, p.Namespace, steps)
	if err != nil {
		return err
	}
	unknown, passed := unknownInputs{}, map[*node][]string{}
	for i, report := range reports {
		passed[nodes[i]] = steps[i].Topics
		p.setPreview(nodes[i], report)
		unknown.addOutputs(nodes[i], steps[i].Plan)
	}
	return p.previewReaders(ctx, unknown, passed)
}

func (p *plan) setPreview(n *node, report *weirv1.ShadowRun) {
	if n.Preview = report; n.GetOutcome() == weirv1.ObjectChange_OUTCOME_UNSPECIFIED {
		p.settle(n, unchanged)
	}
}

func (p *plan) recomputation(ctx context.Context, n *node) (*deploy.ShadowPlan, error) {
	if n.change != nil {
		return n.change.Recomputation(), nil
	}
	g, err := p.Deploy.Graph(ctx, n.existing)
	if err != nil {
		return nil, err
	}
	return deploy.Recomputation(g), nil
}
