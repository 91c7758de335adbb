package deadletters

import (
	"context"

	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// retractions pairs the dead letters of retractable errors with the later records that close them.
type retractions struct {
	open   map[string][]uint64 // dead letter IDs by error ID, oldest first
	paired map[uint64]bool
	// partial is set if the topic no longer has all of its records, which explains an unpaired retraction.
	partial bool
	// history is set if a restore may have discarded errors or their retractions.
	history omissions.Tally
}

func (l *letter) errorID() (id string, closes bool) { return deadletter.ErrorID(l.key, l.decoded) }

func (s *Service) readRetractions(ctx context.Context, p *catalog.Pipeline) (r *retractions, err error) {
	r = &retractions{open: map[string][]uint64{}, paired: map[uint64]bool{}}
	if latest, exists := s.Catalog().Pipeline(p.UID); exists && latest.Divergences > 0 && latest.Job.State != catalog.JobFinished {
		if r.history, err = s.ReadTally(ctx, latest); err != nil {
			return nil, err
		}
	}
	r.partial, err = s.scanStored(ctx, p, 0, r.add)
	return r, err
}

func (r *retractions) discarded(l *letter) bool {
	return r.history != nil && r.history.Excludes(l.operator, l.taskName(), l.time)
}

// add closes the newest of equal errors, because a backfill may have superseded the older ones.
func (r *retractions) add(l *letter) error {
	id, closes := l.errorID()
	switch open := r.open[id]; {
	case id == "", r.discarded(l):
	case !closes:
		r.open[id] = append(open, l.id)
	case len(open) > 0:
		r.paired[l.id], r.paired[open[len(open)-1]], r.open[id] = true, true, open[:len(open)-1]
	}
	return nil
}

// hides reports whether a dead letter is closed, or closes another one. A retraction that has failed although its row had
// not, as a non-deterministic function can cause, remains visible.
func (r *retractions) hides(l *letter) bool {
	_, closes := l.errorID()
	return r.paired[l.id] || closes && r.partial || r.discarded(l)
}
