package deadletters

import (
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
)

// retractions pairs the dead letters of retractable errors with the later records that close them.
type retractions struct {
	open   map[string][]uint64 // dead letter IDs by error ID, oldest first
	paired map[uint64]bool
	// partial is set if the topic no longer has all of its records, which explains an unpaired retraction.
	partial bool
}

func (l *letter) errorID() (id string, closes bool) { return deadletter.ErrorID(l.key, l.decoded) }

func newRetractions() *retractions {
	return &retractions{open: map[string][]uint64{}, paired: map[uint64]bool{}}
}

// add closes the newest of equal errors, because a backfill may have superseded the older ones.
func (r *retractions) add(l *letter) error {
	id, closes := l.errorID()
	switch open := r.open[id]; {
	case id == "":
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
	return r.paired[l.id] || closes && r.partial
}
