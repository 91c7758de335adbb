package sink

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// repairing calls step, and calls it again after each loss that the retained output has repaired. step checks marks, so
// it reports whatever is still missing. The caller holds g.turn.
func (g *commitGroup) repairing(ctx context.Context, step func() error) error {
	after := uint64(math.MaxUint64)
	for tries := 0; ; tries++ {
		err := step()
		var lost *connector.OutputLost
		if !errors.As(err, &lost) || lost.Replaced || tries == maxRepublications || !slices.ContainsFunc(g.members, (*Operator).republishes) {
			return err
		}
		first, deeper := g.members[0], lost
		for start := true; start || deeper.Found < after; start = false { // another table or partition can have lost more
			after = min(after, deeper.Found)
			failed := first.committer.retry(ctx, lost.Mark.Checkpoint, func(ctx context.Context) error {
				return g.republish(ctx, after, writesLetters(lost.Mark.Writer))
			})
			if failed != nil && !errors.As(failed, &deeper) {
				first.ctx.Log.Warn("cannot publish the lost output again", "destination", lost.Destination, "error", failed)
				return fmt.Errorf("%w; the repair failed: %s", err, failed.Error()) // the loss determines the class of the error
			}
		}
	}
}

func (o *Operator) republishes() bool { return o.retention != nil && o.retention.republishes }

// republish publishes the rows or the dead letters that follow a transaction again. A destination skips the transactions
// that it contains, and rejects one whose predecessor is missing.
func (g *commitGroup) republish(ctx context.Context, after uint64, letters bool) error {
	parts, count := make([]connector.GroupMember, len(g.members)), 0
	for i, m := range g.members {
		retained, err := m.publishedAfter(ctx, after, letters)
		if err != nil {
			return err
		}
		parts[i], count = m.groupMember(ctx, retained), count+len(retained)
	}
	if count == 0 {
		return nil
	}
	first := g.members[0]
	onDisk := first.deps.OnDisk()
	if err := g.publishAgain(ctx, parts, letters); err != nil {
		return err
	}
	first.ctx.Log.Warn("the destination was rolled back; its lost output has been published again", "after_checkpoint", after, "transactions", count)
	_, err := onDisk(ctx) // the next check detects another loss
	return err
}

func (g *commitGroup) publishAgain(ctx context.Context, parts []connector.GroupMember, letters bool) error {
	if g.publishGroup != nil && !letters {
		g.members[0].destination.Lock()
		defer g.members[0].destination.Unlock()
		return g.publishGroup(ctx, parts)
	}
	for i, m := range g.members {
		for _, t := range parts[i].Transactions {
			if err := m.publish(ctx, t); err != nil {
				return err
			}
			connector.ReportProgress(ctx)
		}
	}
	return nil
}

// publishedAfter returns the retained transactions that follow an ID and are covered by the task's marks.
func (o *Operator) publishedAfter(ctx context.Context, after uint64, letters bool) (all []connector.Transaction, err error) {
	if !o.republishes() {
		return nil, nil
	}
	items, err := o.ctx.RetainedOutput(ctx, o.ctx.Operator)
	if err != nil {
		return nil, err
	}
	omitted, err := o.allOmissions(ctx, items)
	if err != nil {
		return nil, err
	}
	items = slices.DeleteFunc(items, func(item snapshot.Item) bool {
		k, _ := bundleKeyOf(&item)
		return k.scope != o.retention.scope
	})
	for w, last := range o.committer.marks.newest() {
		if writesLetters(w) != letters {
			continue
		}
		retained, err := readRetained(ctx, o.ctx.OutputStore, items, w, after+1, last)
		if o.sinkHooks.OmitRows != nil && err == nil && !letters {
			retained, err = o.omitRejected(retained, omitted)
		}
		if err != nil {
			return nil, err
		}
		for _, t := range afterLastGap(retained) {
			t.Republished = true
			all = append(all, t)
		}
	}
	return all, nil
}

// afterLastGap returns the last uninterrupted series of a writer's transactions. Spilled output is not retained, and a
// destination that publishes a series at once compares only its first transaction with the marks.
func afterLastGap(retained []connector.Transaction) []connector.Transaction {
	start, newest := 0, map[int]uint64{}
	for i, t := range retained {
		if slices.ContainsFunc(t.Previous, func(m connector.Mark) bool { return newest[m.Part] != 0 && newest[m.Part] != m.Checkpoint }) {
			start = i
			clear(newest)
		}
		for _, m := range t.Marks {
			newest[m.Part] = m.Checkpoint
		}
	}
	return retained[start:]
}

// publishOrRepair is the step of the committer's goroutine.
func (g *commitGroup) publishOrRepair(ctx context.Context) (progress bool, err error) {
	g.turn.Lock()
	defer g.turn.Unlock()
	err = g.repairing(ctx, func() (err error) {
		if g.publishGroup == nil {
			progress, err = g.members[0].committer.publishOldest(ctx)
		} else {
			progress, err = g.publish(ctx)
		}
		return err
	})
	for _, m := range g.members {
		if validateOutput := m.sinkHooks.ValidateOutput; validateOutput != nil && err == nil {
			if invalid := validateOutput(); invalid != nil {
				m.ctx.Fail(operator.OrderlyFailure{Err: invalid}) // publishing continues
			}
		}
	}
	return progress, err
}

// checkOrRepair is the step of watchDestination.
func (g *commitGroup) checkOrRepair(ctx context.Context) error {
	if err := g.check(ctx); !errors.As(err, new(*connector.OutputLost)) || !slices.ContainsFunc(g.members, (*Operator).republishes) {
		return err
	}
	g.turn.Lock()
	defer g.turn.Unlock()
	return g.repairing(ctx, func() error { return g.check(ctx) })
}
