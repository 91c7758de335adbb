package runtime

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// heir is an operator that will replace a running one.
type heir struct {
	node *node
	op   operator.Successor
}

// heirs holds the operators that a task switches to after the next barrier with Swap set.
type heirs struct {
	graph *jobgraph.Graph
	stage *jobgraph.Stage
	list  []heir
}

func (h *heirs) close() (err error) {
	if h == nil {
		return nil
	}
	for i := range h.list {
		err = errors.Join(err, h.list[i].op.Close())
	}
	return err
}

// Renew opens the changed operators of a stage with the same shape while the old ones keep running.
// They take over after the next barrier with Swap set. Any goroutine can call it once the task has
// opened. After an error, the task is unchanged.
func (t *Task) Renew(g *jobgraph.Graph, trial bool) error {
	stage := &g.Stages[t.id.Stage]
	next, now := &heirs{graph: g, stage: stage}, t.Stage()
	if len(stage.Operators) != len(now.Operators) || stage.Parallelism != now.Parallelism {
		return fmt.Errorf("task %s: the structure of its stage has changed", t.id)
	}
	for i := range stage.Operators {
		to := &stage.Operators[i]
		if bytes.Equal(to.Config, now.Operators[i].Config) {
			continue
		}
		op, err := t.heir(t.chain.nodes[i], &now.Operators[i], to, trial)
		if err != nil {
			return errors.Join(fmt.Errorf("operator %s: %w", to.ID, err), next.close())
		}
		next.list = append(next.list, heir{t.chain.nodes[i], op})
	}
	t.mu.Lock()
	old := t.next
	if t.over {
		old = next
	} else {
		t.next = next
	}
	t.mu.Unlock()
	return old.close()
}

func (t *Task) heir(n *node, from, to *jobgraph.Operator, trial bool) (next operator.Successor, err error) {
	defer func() {
		if r := recover(); r != nil { // as in a task, a panic must not affect other tasks
			err = panics.New(r)
		}
	}()
	op, err := t.services.NewOperator(to.Kind)
	if err != nil {
		return nil, err
	}
	next, ok := op.(operator.Successor)
	if !ok {
		return nil, fmt.Errorf("an operator of kind %s requires a restart when its configuration changes", to.Kind)
	}
	t.mu.Lock()
	before, about := n.op, *n.about
	t.mu.Unlock()
	if err := next.Follows(before, to.Config); err != nil {
		return nil, err
	}
	about.Config, about.PreviousConfig, about.Trial, about.Restored = to.Config, from.Config, trial, nil
	if about.Operator != to.ID {
		about.Operator, about.Log = to.ID, t.services.Log.With("operator", to.ID, "task", t.id.Index)
	}
	if err := next.Open(&about); err != nil {
		return nil, errors.Join(err, next.Close())
	}
	return next, nil
}

// goOver performs the hot swap. The old operators have handled everything before the barrier.
func (t *Task) goOver(barrier uint64) error {
	t.mu.Lock()
	next := t.next
	if t.next = nil; next != nil {
		t.runs = next.stage
	}
	t.mu.Unlock()
	if next == nil {
		return fmt.Errorf("task %s has not received the new code for the hot swap at checkpoint %d", t.id, barrier)
	}
	var gone []operator.Operator
	for _, h := range next.list {
		before := h.node.op
		h.op.Succeed(before)
		t.mu.Lock()
		h.node.op, h.node.hooks = h.op, hooksOf(h.op)
		t.mu.Unlock()
		gone = append(gone, before)
	}
	t.mu.Lock()
	for i, n := range t.chain.nodes {
		n.rename(&next.stage.Operators[i])
	}
	t.mu.Unlock()
	t.chain.restrictor = restrictor{graph: next.graph} // the IDs of stateless operators can differ
	t.capacity.reset()                                 // the new code can be slower
	t.snapshots.Go(func() {
		for _, op := range gone {
			if err := op.Close(); err != nil { // it has done its work
				t.services.Log.Warn("failed to close a replaced operator", "task", t.id.String(), "error", err)
			}
		}
	})
	return nil
}

// rename gives a node its operator's ID in another revision. No state is stored under that ID.
func (n *node) rename(to *jobgraph.Operator) {
	if n.spec.ID == to.ID {
		return
	}
	n.sealOmissions()
	n.spec, n.about.Operator = to, to.ID
	*n.refused = *n.chain.lettersOf(n, n.about.Identity)
}

// disinherit closes the new operators that no barrier has activated, and accepts no further ones.
func (t *Task) disinherit() error {
	t.mu.Lock()
	next := t.next
	t.next, t.over = nil, true
	t.mu.Unlock()
	return next.close()
}
