package worker

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Prepare does what of a graph's start takes long and needs no task, such as compiling
// modules, while what it will replace still runs. A start without it, or after an error
// of it, is only slower. One thing after the other: the tasks need the machine.
func (w *Worker) Prepare(ctx context.Context, g *jobgraph.Graph) error {
	for _, stage := range g.Stages {
		for _, o := range stage.Operators {
			op, err := w.options.NewOperator(o.Kind)
			if err != nil {
				return fmt.Errorf("prepare operator %s: %w", o.ID, err)
			}
			if p, ok := op.(operator.Preparer); ok {
				if err := p.Prepare(ctx, o.Config); err != nil {
					return fmt.Errorf("prepare operator %s: %w", o.ID, err)
				}
			}
		}
	}
	return nil
}

// Renew has the tasks of an attempt open the code that a graph of the same shape has for them,
// beside what they run. They go over to it at the next barrier that says Swap. An error: not
// all of them can; what is open then waits for a barrier that does not come, or for the end.
func (w *Worker) Renew(uid string, attempt uint64, g *jobgraph.Graph, trial bool) error {
	j := w.job(uid)
	if j == nil || j.Attempt() != attempt {
		return fmt.Errorf("hot swap %s, attempt %d: %w", uid, attempt, ErrUnknownJob)
	}
	for _, t := range j.Tasks() {
		stage := int(t.ID().Stage)
		if stage >= len(g.Stages) {
			return fmt.Errorf("hot swap task %s: its stage no longer exists", t.ID())
		}
		if err := t.Renew(&g.Stages[stage], trial); err != nil {
			return fmt.Errorf("hot swap task %s: %w", t.ID(), err)
		}
	}
	return nil
}
