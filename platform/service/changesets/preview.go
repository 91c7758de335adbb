package changesets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Preview plans a deployment, and reports the stored rows that it would change.
func (s *Service) Preview(ctx context.Context, r *weirv1.PreviewChangeSetRequest) (*weirv1.PreviewChangeSetResponse, error) {
	request, invalid, err := s.requestOf(ctx, r.GetNamespace(), r.GetDeployment())
	if err != nil || invalid != nil {
		return &weirv1.PreviewChangeSetResponse{Objects: invalid}, err
	}
	if err := s.pushInlineFunctions(ctx, request); err != nil {
		return nil, err
	}
	p, err := s.review(ctx, request)
	if err == nil && Refusal(p.objects()) == nil {
		err = p.preview(ctx)
	}
	if err != nil {
		return nil, err
	}
	return &weirv1.PreviewChangeSetResponse{Objects: p.objects()}, nil
}

// preview adds a report to each pipeline that is built before the switch, or that receives the differences of such a pipeline's views.
func (p *plan) preview(ctx context.Context) error {
	var nodes []*node
	var steps []deploy.PreviewStep
	var empty []string
	for _, t := range p.newTopics {
		empty = append(empty, catalog.Key(t.GetNamespace(), t.GetName()))
	}
	differs := map[catalog.Object]bool{}
	for _, n := range slices.Concat(p.order...) {
		uses := slices.ContainsFunc(n.uses, func(o catalog.Object) bool { return differs[o] })
		if !n.member && (!uses || n.GetOutcome() == dropped || n.isPipeline() && n.existing == nil) {
			continue
		}
		for _, o := range n.provides() {
			differs[o] = true
		}
		if !n.isPipeline() {
			continue
		}
		plan, err := p.recomputation(ctx, n)
		if err != nil {
			return fmt.Errorf("preview pipeline %s: %w", n.GetName(), err)
		}
		if len(n.after)+len(plan.Rewritten) > 0 {
			nodes, steps = append(nodes, n), append(steps, deploy.PreviewStep{Name: n.GetName(), Pipeline: n.existing, Plan: plan, Empty: empty})
		}
	}
	if len(steps) == 0 {
		return nil
	}
	reports, err := p.Compare(ctx, p.Namespace, steps)
	for i, report := range reports {
		if nodes[i].Preview = report; nodes[i].GetOutcome() == weirv1.ObjectChange_OUTCOME_UNSPECIFIED {
			p.settle(nodes[i], unchanged)
		}
	}
	return err
}

func (p *plan) recomputation(ctx context.Context, n *node) (plan *deploy.ShadowPlan, _ error) {
	if n.change != nil {
		plan = n.change.Recomputation()
	} else {
		g, err := p.Deploy.Graph(ctx, n.existing)
		if err != nil {
			return nil, err
		}
		plan = deploy.Recomputation(g)
	}
	for _, o := range plan.Graph.Operators() {
		topic, isTopic := strings.CutPrefix(pipelines.OwnTopic(o), p.Namespace+"/")
		if !isTopic || !slices.Contains(plan.Rewritten, deploy.ResultName(o)) {
			continue
		}
		users, err := p.draft.Users(ctx, p.Namespace, topic)
		if err != nil {
			return nil, err
		}
		for _, reader := range users.Readers {
			plan.Notes = append(plan.Notes, fmt.Sprintf("pipeline %s reads topic %s, and the effect on its results is not previewed", reader, topic))
		}
	}
	return plan, nil
}
