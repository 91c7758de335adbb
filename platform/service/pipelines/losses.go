package pipelines

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// CheckDeletion returns an error that names the unfinished work that deleting a pipeline would discard, or the readers
// that would lose their incomplete mark. accept tells the user how to accept the loss.
func (s *Service) CheckDeletion(ctx context.Context, p *catalog.Pipeline, accept string) error {
	if p.Hidden() && !p.KeepsRows { // the pipeline that has the name continues the work
		return nil
	}
	g, err := s.Graph(ctx, p)
	if err != nil {
		return nil //nolint:nilerr // a pipeline with a damaged job graph can never finish its work
	}
	switch losses, err := s.unfinishedWork(ctx, p, g); {
	case len(losses) > 0:
		return problem.Hint(problem.Refuse(ErrRefused, "cannot delete pipeline %s, because that would discard %s", p.Name, strings.Join(losses, ", and ")),
			"let the pipeline finish this work, or discard it with %s", accept)
	case err != nil:
		return problem.Hint(problem.Refuse(ErrRefused, "cannot delete pipeline %s, because it may have unfinished work: %v", p.Name, err),
			"retry later, or skip this check with %s", accept)
	}
	if s.Options.MarkedReader == nil || p.Hidden() {
		return nil
	}
	if reader := s.Options.MarkedReader(ctx, p); reader != "" {
		return problem.Hint(problem.Refuse(ErrRefused, "cannot delete pipeline %s, because the results of its readers would then look complete: %s", p.Name, reader),
			"repair or acknowledge the missing rows (see weir pipeline status %s), delete the readers first, or skip this check with %s", p.Name, accept)
	}
	return nil
}

// unfinishedWork describes the undelivered messages, workflows and pending rows of a pipeline. It stops at the first error.
func (s *Service) unfinishedWork(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph) (found []string, _ error) {
	if len(FunctionTypes(g)) > 0 {
		if unread, err := s.hasUnreadMessages(ctx, p); err != nil {
			return nil, fmt.Errorf("check topic %s: %w", planner.MessagesTopic(p.Name), err)
		} else if unread {
			found = append(found, "the unread messages in topic "+planner.MessagesTopic(p.Name))
		}
	}
	if s.Options.UnfinishedWorkflows != nil {
		if workflows, err := s.Options.UnfinishedWorkflows(ctx, p); err != nil {
			return found, err
		} else if workflows != "" {
			found = append(found, workflows)
		}
	}
	if s.Options.QueuedMessages != nil {
		if messages, err := s.Options.QueuedMessages(ctx, p, g); err != nil {
			return found, err
		} else if messages != "" {
			found = append(found, messages)
		}
	}
	for _, o := range g.Operators() {
		if rows, err := s.PendingRows(ctx, p, o); err != nil {
			return found, err
		} else if rows != "" {
			found = append(found, rows)
		}
	}
	return found, nil
}

// PendingRows describes the rows that a pipeline has yet to write to the table of a sink, or returns an empty string. The
// operator can belong to another revision.
func (s *Service) PendingRows(ctx context.Context, p *catalog.Pipeline, o *jobgraph.Operator) (string, error) {
	if o.Kind != sink.Kind || s.Options.CountPending == nil || p.Job.Last == nil {
		return "", nil
	}
	name := strings.TrimPrefix(o.ID, planner.SinkID(""))
	switch n, err := s.Options.CountPending(ctx, p, o); {
	case err != nil && s.Options.Connects: // a controller without the worker role may never reach the database
		return "", fmt.Errorf("count the pending rows of sink %s: %w", name, err)
	case n == 1:
		return "1 pending row of sink " + name, nil
	case n > 1:
		return fmt.Sprintf("%d pending rows of sink %s", n, name), nil
	}
	return "", nil
}
