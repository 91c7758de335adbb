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

// unknownInputs contains the topics and views whose changes a preview does not pass to their readers. A topic is named by its key.
type unknownInputs map[catalog.Object]bool

// addOutputs adds the topics that a previewed pipeline would change, or all its outputs if it has no result.
func (u unknownInputs) addOutputs(n *node, plan *deploy.ShadowPlan) {
	if !hasResult(n.GetPreview()) {
		u.addAll(n, pipelines.GraphUses(plan.Graph).Writes)
		return
	}
	for _, o := range plan.Graph.Operators() {
		topic, name := pipelines.OwnTopic(o), deploy.ResultName(o)
		identical := func(out *weirv1.ShadowOutput) bool { return out.GetName() == name && out.GetDifferingKeys() == 0 }
		if topic != "" && slices.Contains(plan.Rewritten, name) && !slices.ContainsFunc(n.GetPreview().GetOutputs(), identical) {
			u[catalog.ObjectOf(catalog.ObjectTopic, topic)] = true
		}
	}
}

func (u unknownInputs) addAll(n *node, topics []string) {
	for _, topic := range topics {
		u[catalog.ObjectOf(catalog.ObjectTopic, topic)] = true
	}
	for _, view := range n.after {
		u[view] = true
	}
}

// firstOf describes an unknown input of a pipeline. It returns an empty string if there is none. The pipeline has
// received the rows of the passed topics.
func (u unknownInputs) firstOf(uses *pipelines.Uses, passed []string) string {
	for _, key := range uses.Reads {
		if _, topic, _ := strings.Cut(key, "/"); u[catalog.ObjectOf(catalog.ObjectTopic, key)] && !slices.Contains(passed, key) {
			return "it reads topic " + topic + ", whose changes this preview cannot pass on"
		}
	}
	for i := range uses.ViewReads {
		if view := uses.ViewReads[i].View; u[catalog.ObjectOf(catalog.ObjectTable, view)] {
			return "it reads view " + view + ", which is not previewed"
		}
	}
	return ""
}

func hasResult(report *weirv1.ShadowRun) bool {
	return report != nil && report.GetState() != weirv1.ShadowRun_STATE_FAILED && report.GetState() != weirv1.ShadowRun_STATE_NOT_PREVIEWED
}

// previewReaders reports the direct and indirect readers of unknown inputs as not previewed. A reader that has a result keeps its
// rows, which omit the changes of that input. Topics do not order the nodes and can form cycles, so it repeats until no reader is left.
func (p *plan) previewReaders(ctx context.Context, unknown unknownInputs, passed map[*node][]string) error {
	if len(unknown) == 0 {
		return nil
	}
	remaining := slices.DeleteFunc(slices.Concat(p.order...), func(n *node) bool {
		return !n.isPipeline() || n.GetOutcome() == dropped || n.change == nil && n.existing == nil || n.GetPreview() != nil && !hasResult(n.GetPreview())
	})
	uses := map[*node]*pipelines.Uses{}
	for _, n := range remaining {
		u, err := p.usesAfter(ctx, n)
		if err != nil {
			return fmt.Errorf("preview pipeline %s: %w", n.GetName(), err)
		}
		uses[n] = &u
	}
	for before := 0; before != len(remaining); {
		before = len(remaining)
		remaining = slices.DeleteFunc(remaining, func(n *node) bool {
			cause := unknown.firstOf(uses[n], passed[n])
			if cause == "" {
				return false
			}
			if report := n.GetPreview(); report != nil {
				report.Notes = append(report.Notes, "without the changes of its inputs that are not previewed, "+report.GetSummary())
				report.State, report.Summary = weirv1.ShadowRun_STATE_NOT_PREVIEWED, cause
			} else {
				p.setPreview(n, &weirv1.ShadowRun{State: weirv1.ShadowRun_STATE_NOT_PREVIEWED, Summary: cause})
			}
			unknown.addAll(n, uses[n].Writes)
			return true
		})
	}
	return nil
}

// usesAfter returns what a pipeline reads and writes after the change set.
func (p *plan) usesAfter(ctx context.Context, n *node) (pipelines.Uses, error) {
	if n.change == nil {
		return p.Deploy.UsesOf(ctx, n.existing)
	}
	uses := pipelines.GraphUses(n.change.Recomputation().Graph)
	uses.ViewReads = n.change.Reads
	return uses, nil
}
