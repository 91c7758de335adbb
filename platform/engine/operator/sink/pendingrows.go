package sink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// The pause between two retries of the pending rows; see connector.PendingRetrier. Retries follow a timer instead of
// checkpoints, because an idle pipeline takes none.
const (
	firstPendingRetry = 250 * time.Millisecond
	maxPendingBackoff = 10 * time.Second
	// A slow pass is followed by a pause of pendingPauseRatio times its duration, up to maxPendingPause.
	pendingPauseRatio = 4
	maxPendingPause   = 5 * time.Minute
)

// lastTransaction is the Meta of a transaction after which a commit group receives no rows.
const lastTransaction = `"last"`

// pendingRows is a sink's state for retrying rows that conflict with others.
type pendingRows struct {
	retrier connector.PendingRetrier // nil if the sink has no pending rows
	found   chan struct{}            // a publication has found some; a group uses that of its first member
	notice  *operator.Problem        // guarded by commitGroup.turn

	inputEnded, markedLast bool // only the task uses them
}

func (o *Operator) openPending() error {
	retrier := o.sinkHooks.Pending
	if retrier == nil || o.ctx.Ephemeral || o.ctx.Task != 0 {
		return nil
	}
	supported, err := retrier.OwnPending(o.background, o.ctx.Pipeline, o.ctx.RestoredFrom == 0)
	if supported {
		o.pending = pendingRows{retrier: retrier, found: make(chan struct{}, 1)}
	}
	return err
}

func (o *Operator) notifyPending() {
	o.ctx.Meter.PendingRows.Store(true)
	select {
	case o.group.members[0].pending.found <- struct{}{}:
	default:
	}
}

// markLast marks the first member's transaction after all inputs of the group have ended. The job finishes only after that
// transaction is published, even if the task fails meanwhile.
func (o *Operator) markLast(t *connector.Transaction) error {
	if o.pending.retrier == nil || o.pending.markedLast || o.group.publishGroup == nil || o != o.group.members[0] ||
		slices.ContainsFunc(o.group.members, func(m *Operator) bool { return !m.pending.inputEnded }) {
		return nil
	}
	if t.Meta, o.pending.markedLast = []byte(lastTransaction), true; len(t.Chunks) > 0 {
		return nil
	}
	return o.pending.retrier.FillEmpty(t)
}

// drainIfLast writes or rejects all pending rows if the parts, which have been published, are the last. The caller holds g.turn.
func (g *commitGroup) drainIfLast(ctx context.Context, parts []connector.GroupMember) error {
	isLast := func(t connector.Transaction) bool { return string(t.Meta) == lastTransaction }
	if g.members[0].pending.retrier == nil || !slices.ContainsFunc(parts[0].Transactions, isLast) {
		return nil
	}
	for {
		total, err := retryAll(ctx, connector.RetryPass{Final: true}, g.retryPage)
		if err != nil || total.Remaining == 0 {
			return err
		}
	}
}

// watchPending retries the pending rows until ctx ends or the task has to fail. It does not depend on checkpoints, because
// an idle pipeline takes none, and another writer can supply the missing rows.
func (g *commitGroup) watchPending(ctx context.Context) error {
	first, opened := g.members[0], time.Now()
	policy := backoff.Policy{Initial: firstPendingRetry, Max: maxPendingBackoff}
	retry := policy.Start()
	var recheck <-chan time.Time // a failover can undo a retry without losing a mark
	for idle := first.ctx.RestoredFrom == 0; ; {
		if idle {
			select {
			case <-first.pending.found:
			case <-recheck:
			case <-ctx.Done():
				return nil
			}
		}
		start := time.Now()
		total, err := retryAll(ctx, connector.RetryPass{Now: start, Uptime: start.Sub(opened)}, g.retryPageInTurn)
		if err != nil {
			return err
		}
		if idle = total.Remaining == 0; idle || total.Resolved > 0 {
			retry = policy.Start()
		}
		if recheck == nil && total.Resolved > 0 {
			recheck = time.Tick(checkInterval)
		}
		if !backoff.Sleep(ctx, max(retry.Next(), min(pendingPauseRatio*total.took, maxPendingPause))) {
			return nil
		}
	}
}

// passTotal is the result of a pass for all members.
type passTotal struct {
	connector.PendingRows
	took time.Duration // without outages and waits for publications
}

// retryAll makes one pass. It then rejects the overdue rows, unless they may depend on others that the pass has written.
func retryAll(ctx context.Context, settings connector.RetryPass, page func(context.Context, *connector.RetryPass) (time.Duration, error)) (total passTotal, _ error) {
	run := func(pass *connector.RetryPass) error {
		for !pass.Done {
			took, err := page(ctx, pass)
			if err != nil {
				return err
			}
			total.took += took
		}
		for _, m := range pass.Members {
			total.Remaining, total.Resolved = total.Remaining+m.Remaining, total.Resolved+m.Resolved
			total.Overdue, total.ResolvedOverdue = total.Overdue+m.Overdue, total.ResolvedOverdue+m.ResolvedOverdue
		}
		return nil
	}
	expiry := settings
	expiry.Expire = true
	err := run(&settings)
	if err == nil && total.Overdue > 0 && total.ResolvedOverdue == 0 {
		err = run(&expiry)
	}
	return total, err
}

func (g *commitGroup) retryPageInTurn(ctx context.Context, pass *connector.RetryPass) (time.Duration, error) {
	g.turn.Lock()
	defer g.turn.Unlock()
	return g.retryPage(ctx, pass)
}

// retryPage advances a pass by one transaction, and returns its duration. The caller holds g.turn.
func (g *commitGroup) retryPage(ctx context.Context, pass *connector.RetryPass) (took time.Duration, err error) {
	first, parts := g.members[0], make([]connector.GroupMember, len(g.members))
	for i, m := range g.members {
		m.letters.lateIn = 0 // equal rows of another page are further dead letters
		parts[i] = connector.GroupMember{Sink: m.sink, Reject: func(r *connector.Refused) error {
			for w, last := range m.committer.marks.newest() {
				if !writesLetters(w) {
					r.NewestIn = max(r.NewestIn, last)
				}
			}
			_, err := m.letters.takeLate(ctx, nil, r)
			return err
		}}
	}
	err = first.committer.persist(ctx, first.committer.latestCommitted(), func(ctx context.Context) error {
		first.destination.Lock()
		defer first.destination.Unlock()
		defer func(start time.Time) { took = time.Since(start) }(time.Now())
		return first.pending.retrier.RetryPending(ctx, parts, pass)
	})
	if err == nil && !pass.Expire {
		for i, m := range g.members {
			m.showPending(pass.Members[i], pass.Done)
		}
	}
	return took, err
}

// showPending keeps the pending rows in the sink's status.
func (o *Operator) showPending(rows connector.PendingRows, complete bool) {
	if !complete && (rows.Remaining == 0 || o.pending.notice != nil) {
		return
	}
	if o.ctx.Meter.PendingRows.Store(rows.Remaining > 0); rows.Remaining == 0 {
		o.ctx.Meter.Problem.CompareAndSwap(o.pending.notice, nil)
		o.pending.notice = nil
		return
	}
	count := fmt.Sprint(rows.Remaining)
	if !complete {
		count = "at least " + count
	}
	o.pending.notice = &operator.Problem{Micros: time.Now().UnixMicro(),
		Text: fmt.Sprintf("pending rows: %s; they are retried until conflict_timeout: %s", count, rows.Reason)}
	o.ctx.Meter.Problem.Store(o.pending.notice)
}
