package completeness

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// census counts the open dead letters in the topic. It is a lower bound that includes the ones that no checkpoint has counted,
// such as the dead letters of earlier releases.
type census struct {
	open  map[string]uint64 // by operator
	tally omissions.Tally   // before the topic was read
	end   uint64            // see deadletters.Service.TopicEnd
	took  time.Duration

	divergences uint64 // a restore changes which errors are open
	pending     bool   // see deadletters.Copies
}

// change is what a reconciliation adds to the ledger besides replayed and deleted dead letters.
type change struct {
	acceptsExpired bool // the dead letters that are no longer stored
	acceptsOthers  bool // late rows, gaps, missing backfills and divergences
	repaired       repair
	cutover        int64
}

// Acknowledge accepts everything that a pipeline's results lack so far, except for the dead letters that are still stored.
func (s *Service) Acknowledge(ctx context.Context, r *weirv1.AcknowledgeIncompleteRequest) (*weirv1.AcknowledgeIncompleteResponse, error) {
	p, err := s.base.Find("acknowledge the missing rows of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	if err := s.reconcile(ctx, p.UID, change{acceptsExpired: true, acceptsOthers: true}); err != nil {
		return nil, fmt.Errorf("acknowledge the missing rows of pipeline %s: %w", p.Name, err)
	}
	return &weirv1.AcknowledgeIncompleteResponse{Remaining: s.Of(ctx, p).Results}, nil
}

// Replay replays dead letters and updates the ledger. If that update fails, the next reconciliation repeats it.
func (s *Service) Replay(ctx context.Context, r *weirv1.ReplayDeadLettersRequest) (*weirv1.ReplayDeadLettersResponse, error) {
	out, err := s.letters.Replay(ctx, r)
	if p, missing := s.base.Find("replay", r.GetNamespace(), r.GetName()); missing == nil {
		s.awaitCopies(ctx, p.UID)
	}
	return out, err
}

// Supersede closes the dead letters of the pipeline that a backfill has replaced. They are not in the backfill's counts,
// so the ledger must not subtract them.
func (s *Service) Supersede(ctx context.Context, p *catalog.Pipeline) error {
	return cmp.Or(s.reconcile(ctx, p.UID, change{cutover: p.Current.Applied}), s.letters.Supersede(ctx, p))
}

// reconcile takes a census and updates the ledger. It is idempotent, so it also completes the work of a process that failed
// after a replay or a deletion.
func (s *Service) reconcile(ctx context.Context, uid string, c change) error {
	t, store := s.tracker(uid), s.base.Options.Blobs
	if err := t.reconciling.acquire(ctx); err != nil {
		return err
	}
	defer t.reconciling.release()
	state := s.base.Catalog()
	p, ok := state.Pipeline(uid)
	if !ok || p.Succeeded {
		return nil
	}
	report, err := s.read(ctx, t, p)
	if err == nil && c.acceptsExpired && len(report.tally) > 0 {
		err = s.awaitPublication(ctx, p)
	}
	if err != nil {
		return err
	}
	old, err := readLedger(ctx, store, uid, t.ledger.Load())
	if err != nil {
		return err
	}
	t.ledger.Store(old)
	end, err := s.letters.TopicEnd(ctx, p)
	if err == nil {
		err = s.letters.CheckCopies(ctx, p, &t.copies)
	}
	if err != nil || c == (change{}) && t.hasCensusOf(p, end) {
		return err
	}
	if replaced, ok := state.PipelineNamed(p.Namespace, p.Name+backfill.Suffix); ok && replaced.Succeeded && !replaced.Dropped {
		c.cutover = p.Current.Applied // Supersede may not have run yet
	}
	a, start := newAccount(p, old, report.tally), time.Now()
	if end != 0 {
		a.Cutover = cmp.Or(a.Cutover, c.cutover)
		if a.Handled, err = s.letters.Census(ctx, p, a.Cutover, old.Handled, &t.copies, a.count); err != nil {
			return err
		}
	}
	a.apply(c)
	if !maps.Equal(a.Operators, old.Operators) || a.Cutover != old.Cutover || a.AcceptedSpec != old.AcceptedSpec ||
		a.AcceptedDivergences != old.AcceptedDivergences || !maps.Equal(a.Repaired, old.Repaired) {
		if !s.base.Options.Node.Leads() {
			return fmt.Errorf("this controller is not the leader: %w", catalog.ErrStale)
		}
		if err := a.write(ctx, store, uid); err != nil {
			return err
		}
		t.ledger.Store(&a.ledger)
	}
	t.census.Store(&census{open: a.open, tally: report.tally, end: end, took: time.Since(start), divergences: p.Divergences, pending: t.copies.Pending()})
	return nil
}

// hasCensusOf reports whether another census would equal the last one.
func (t *tracker) hasCensusOf(p *catalog.Pipeline, end uint64) bool {
	last := t.census.Load()
	return last != nil && last.end == end && last.divergences == p.Divergences && last.pending == t.copies.Pending()
}

// account builds the next version of a ledger.
type account struct {
	ledger
	pipeline *catalog.Pipeline
	tally    omissions.Tally
	// open counts the stored dead letters by operator, and committed those of them that the tally contains.
	open, committed map[string]uint64
}

func newAccount(p *catalog.Pipeline, old *ledger, tally omissions.Tally) *account {
	a := &account{ledger: *old, pipeline: p, tally: tally, open: map[string]uint64{}, committed: map[string]uint64{}}
	a.Operators, a.Repaired = map[string]settled{}, map[string]uint64{}
	maps.Copy(a.Repaired, old.Repaired)
	maps.Copy(a.Operators, old.Operators)
	return a
}

func (a *account) count(l deadletters.Counted) {
	e, job := a.tally[l.Operator], &a.pipeline.Job
	// With at-least-once delivery, a dead letter can be handled before the first checkpoint that counts it.
	counted := l.Time >= cmp.Or(e.Since, job.Since)
	switch {
	case l.Open:
		a.open[l.Operator]++
		if counted && job.Last != nil && l.Time <= job.Last.Time {
			a.committed[l.Operator]++
		}
	case counted:
		s := a.of(l.Operator, e)
		s.Letters, s.Since = s.Letters+1, cmp.Or(s.Since, l.Time)
		a.Operators[l.Operator] = s
	}
}

func (a *account) apply(c change) {
	for id, e := range a.tally {
		s := a.of(id, e)
		unretracted := minus(e.Rejected, e.Retracted)
		if e.Retracted > 0 { // the row of a deleted dead letter can still be retracted
			s.Letters = min(s.Letters, unretracted)
		}
		if c.acceptsExpired {
			s.Letters = max(s.Letters, minus(unretracted, a.committed[id]))
		}
		if c.acceptsOthers {
			s.Late, s.Gaps, s.Skipped = e.Late, e.Gaps, e.Skipped
		}
		if s != a.of(id, e) {
			a.Operators[id] = s
		}
	}
	if c.acceptsOthers {
		a.AcceptedSpec, a.AcceptedDivergences, a.Repaired = a.pipeline.Current.Spec, a.pipeline.Divergences, nil
	}
	if r := c.repaired; r.sink != "" {
		a.Repaired[r.sink] = r.divergences
	}
}

func minus(a, b uint64) uint64 { return a - min(a, b) }
