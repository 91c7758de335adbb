package runtime

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/record/batch"
)

// Replay is a dead letter that the last checkpoint has not replayed. A task accepts it once, and records its ID in the
// same checkpoint as its effects. A restart therefore keeps both or neither, and the sender can repeat the request until
// a checkpoint contains the ID.
type Replay struct {
	deadletter.Letter
	// IDs ends with the dead letter's ID, and contains no other dead letter of its operator and task.
	IDs      omissions.IDRange
	Operator string // see deadletter.SplitOperator
	Task     string // see omissions.TaskName
	// Checkpointed is set if the last checkpoint contains the rejection.
	Checkpointed bool
}

// Outcome is the result of a Replay. It is provisional until the next checkpoint.
type Outcome struct {
	Superseded    bool
	Undeliverable deadletter.UndeliverableError
}

// ErrNotMissing reports a dead letter that is not in the history of the pipeline's state.
const ErrNotMissing = deadletter.UndeliverableError("the pipeline's state does not record this rejection: a recovery, a restore or a backfill has discarded it, " +
	"an earlier release has written it, or the row was rejected between two operators")

func (t *Task) onReplay(l look) error {
	at := slices.IndexFunc(t.chain.nodes, func(n *node) bool { return n.spec.ID == l.Operator })
	if at < 0 || t.drained || t.chain.full() || t.services.Checkpoints.Paused() {
		l.answer <- looked{err: fmt.Errorf("task %s is stopping or under backpressure", t.id)}
		return nil
	}
	t.advanceClock()
	n, outcomes := t.chain.nodes[at], make([]Outcome, len(l.Replay))
	for i := range l.Replay {
		err := n.replayOnce(&l.Replay[i])
		if outcomes[i].Superseded = errors.Is(err, deadletter.ErrSuperseded); err != nil && !outcomes[i].Superseded && !errors.As(err, &outcomes[i].Undeliverable) {
			l.answer <- looked{err: err}
			return n.wrap(err)
		}
	}
	n.meter.Ripe.Add(1)
	n.about.Checkpoints.Request(operator.CheckpointRequest{After: n.lastBarrier, Urgent: true})
	l.answer <- looked{Look: Look{Replayed: outcomes}}
	return failpoint.Hit(failpoint.ReplayDelivered)
}

func (n *node) replayOnce(r *Replay) error {
	o := &n.omitted
	id, _ := deadletter.SplitOperator(r.Operator)
	ofThisRun := id == n.spec.ID && r.Task == n.taskName() && r.Time >= o.period.From && !o.rejectsOutput
	switch {
	case o.Restored[id].Tasks[r.Task].HasReplayed(r.IDs):
		return nil
	case !r.Checkpointed && !ofThisRun:
		return ErrNotMissing
	case n.done || n.ended > 0:
		return deadletter.UndeliverableError("the operator has reached the end of its bounded input")
	}
	err := n.replay(&r.Letter)
	if err != nil && !errors.Is(err, deadletter.ErrSuperseded) {
		return err
	}
	if o.Restored == nil {
		o.Restored = omissions.Tally{}
	}
	o.Restored.Add(r.Operator, omissions.Entry{Kind: n.spec.Kind, Since: o.opened, Counts: omissions.Counts{Retracted: 1}})
	o.Restored.Add(id, omissions.Entry{Kind: n.spec.Kind, Since: o.opened, Tasks: map[string]omissions.History{r.Task: {Replayed: []omissions.IDRange{r.IDs}}}})
	return err
}

// replay bypasses the consolidation of changes, because the changes that it holds are newer.
func (n *node) replay(l *deadletter.Letter) error {
	if r, ok := n.op.(deadletter.Replayer); ok {
		return r.Replay(l)
	}
	b, err := l.Decode(n.about.Inputs[0])
	if err != nil {
		return err
	}
	return (&route{node: n}).process(b)
}

func (n *node) taskName() string { return omissions.TaskName(n.about.Pipeline, n.about.Task) }

// extendPeriod adds the dead letters so far to the node's history.
func (n *node) extendPeriod() {
	o := &n.omitted
	if n.meter.DeadLetters.Load()+o.retracted == 0 || o.rejectsOutput && !n.spec.RetractableErrors { // the latter are never replayed
		return
	}
	o.period.To = deadletter.Now()
	if sink, ok := n.op.(interface{ RejectionsUntil() int64 }); ok {
		o.period.To = sink.RejectionsUntil()
	}
}

func (n *node) history() map[string]omissions.History {
	if n.omitted.period.To == 0 {
		return nil
	}
	return map[string]omissions.History{n.taskName(): {Periods: []omissions.Period{n.omitted.period}}}
}

// rejectOutput rejects a row that an edge cannot send.
func (n *node) rejectOutput(reason string, b *batch.Batch, row int) error {
	n.extendPeriod()
	n.omitted.rejectsOutput = true
	return n.refused.refuse(reason, b, row)
}
