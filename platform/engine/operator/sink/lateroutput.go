package sink

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// A catalog that was restored from a copy, or recovered from a minority, lacks checkpoints whose output has been
// published. The destination then contains marks that the restored checkpoint does not explain. A task looks for them
// once, before it publishes anything, and fails instead of repeating that output.

// kindUncheckedAfter is the kind of the item that stores laterOutput.after until the destination has been checked, because an
// unavailable destination does not delay checkpoints.
const kindUncheckedAfter = "unchecked-after"

// LaterOutputError reports that a destination contains output of a checkpoint that the catalog lacks.
type LaterOutputError struct {
	Found    uint64 // the checkpoint of the destination's mark
	Restored uint64 // the newest one that the destination could contain
}

func (e *LaterOutputError) Error() string {
	return fmt.Sprintf("output would be repeated: the destination already contains checkpoint %d, but the state was restored from checkpoint %d", e.Found, e.Restored)
}

// Is reports that the error is permanent.
func (*LaterOutputError) Is(target error) bool { return target == connector.ErrPermanent }

// laterOutput describes the marks that the task's writer can have left.
type laterOutput struct {
	unchecked atomic.Bool
	after     uint64   // marks up to this ID are explained
	pending   []uint64 // so are those of the restored transactions
	// exists is set if the destination has received output. Otherwise the first transaction may have to create it.
	exists bool
}

// restoreLaterOutput runs after the marks have been restored.
func (o *Operator) restoreLaterOutput() {
	ctx, marks, w, l := o.ctx, o.committer.marks, o.writerID(), &o.later
	if !ctx.ChecksLaterOutput || !o.detectsRollbacks() || o.adopt || ctx.Doubt != connector.Undecided || deadletter.IsSink(ctx.Operator) {
		return
	}
	l.after = ctx.RestoredFrom
	for _, item := range ctx.Restored {
		if item.Kind == kindUncheckedAfter && item.Key == strconv.Itoa(ctx.Task) {
			if after, err := strconv.ParseUint(string(slices.Concat(item.Data...)), 10, 64); err == nil {
				l.after = min(l.after, after)
			}
		}
	}
	for _, m := range marks.published[w] {
		l.after = max(l.after, m.Checkpoint)
	}
	for _, m := range marks.inherited {
		l.pending = append(l.pending, m.Checkpoint)
	}
	_, moved := marks.unconfirmed[w]
	l.exists = len(marks.published[w]) > 0 && !moved
	l.unchecked.Store(true)
}

func (o *Operator) laterOutputItems() []snapshot.Item {
	if !o.later.unchecked.Load() {
		return nil
	}
	return []snapshot.Item{{Kind: kindUncheckedAfter, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{strconv.AppendUint(nil, o.later.after, 10)}}}
}

// checkLaterOutput returns *LaterOutputError if the destination has an unexplained mark. The caller holds o.destination.
func (o *Operator) checkLaterOutput(ctx context.Context) error {
	l := &o.later
	if !l.unchecked.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	marks, err := o.sinkHooks.Rollbacks.ReadMarks(ctx, o.writerID())
	if err != nil && l.exists && connector.ClassOf(err) == connector.Transient { // publishing reports or repairs the other errors
		return err
	}
	for _, m := range marks {
		if m.Checkpoint > l.after && !slices.Contains(l.pending, m.Checkpoint) {
			return &LaterOutputError{Found: m.Checkpoint, Restored: l.after}
		}
	}
	l.unchecked.Store(false)
	return nil
}

// checkLaterOutput checks the members that are about to publish. The caller holds their destination.
func (g *commitGroup) checkLaterOutput(ctx context.Context, parts []connector.GroupMember) error {
	joined := g.members[0].config.CommitGroup == ""
	for i, m := range g.members {
		if len(parts[i].Transactions) == 0 || !m.later.unchecked.Load() {
			continue
		}
		if !joined {
			if err := g.publishGroup(ctx, g.emptyParts()); err != nil {
				return err
			}
			joined = true
		}
		if err := m.checkLaterOutput(ctx); err != nil {
			return err
		}
	}
	return nil
}
