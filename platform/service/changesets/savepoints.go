package changesets

import (
	"context"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// optionalSavepointWait is how long a statement or a command waits for the savepoint of a pipeline.
const optionalSavepointWait = 10 * time.Second

// takeSavepoints preserves the state of the pipelines that lose something. A project requires these savepoints. A statement or a
// command continues with a warning, because it may have to replace the code that prevents the checkpoint.
func (a *applying) takeSavepoints(ctx context.Context) error {
	for n := range a.plan.changes() {
		old := n.existing
		if old == nil || old.Job.Last == nil || a.saved[old.UID] || len(n.GetLosses()) == 0 && (n.change == nil || !n.change.DiscardsState()) {
			continue
		}
		if a.plan.project == nil {
			if err := a.trySavepoint(ctx, old); err != nil {
				a.warnings = append(a.warnings, &weirv1.Problem{Message: fmt.Sprintf("no savepoint of pipeline %s was created before its state was discarded: %s", old.Name, problem.Message(err))})
			}
		} else if err := a.Savepoint(ctx, old.UID); err != nil {
			return problem.Hint(fmt.Errorf("cannot create a savepoint of pipeline %s before its loss: %w", old.Name, err),
				"to continue without one, change that pipeline with weir pipeline apply or weir pipeline delete first")
		}
		a.saved[old.UID] = true
	}
	return nil
}

func (a *applying) trySavepoint(ctx context.Context, p *catalog.Pipeline) error {
	if p.Job.State == catalog.JobRestarting {
		return problem.Refuse(catalog.ErrConflict, "its job is restarting")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, optionalSavepointWait, fmt.Errorf("it has completed no checkpoint within %s", optionalSavepointWait))
	defer cancel()
	if err := a.Savepoint(ctx, p.UID); ctx.Err() == nil || err == nil {
		return err
	}
	return context.Cause(ctx)
}
