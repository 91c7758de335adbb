package worker

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Prepare does the slow parts of starting a graph, such as compiling modules, while the previous
// revision still runs. It is optional, and its errors only make the start slower. It works
// sequentially, to leave CPU time for the running tasks.
func (w *Worker) Prepare(ctx context.Context, g *jobgraph.Graph) error {
	for _, stage := range g.Stages {
		for _, o := range stage.Operators {
			op, err := w.options.NewOperator(o.Kind)
			if err != nil {
				return fmt.Errorf("cannot prepare operator %s: %w", o.ID, err)
			}
			if p, ok := op.(operator.Preparer); ok {
				if err := p.Prepare(ctx, o.Config); err != nil {
					return fmt.Errorf("cannot prepare operator %s: %w", o.ID, err)
				}
			}
		}
	}
	return nil
}

// Renew makes the tasks of an attempt open the new code of a graph with the same shape. They switch
// to it at the next barrier with Swap set. After an error, the code that was opened stays unused
// until the attempt ends.
func (w *Worker) Renew(uid string, attempt uint64, g *jobgraph.Graph, trial bool) error {
	j := w.job(uid)
	if j == nil || j.Attempt() != attempt {
		return fmt.Errorf("cannot hot swap pipeline %s (attempt %d): %w", uid, attempt, ErrUnknownJob)
	}
	for _, t := range j.Tasks() {
		stage := int(t.ID().Stage)
		if stage >= len(g.Stages) {
			return fmt.Errorf("cannot hot swap task %s: its stage no longer exists", t.ID())
		}
		if err := t.Renew(g, trial); err != nil {
			return fmt.Errorf("cannot hot swap task %s: %w", t.ID(), err)
		}
	}
	return nil
}
