package file

import (
	"slices"
	"time"
)

// With InOrder, names up to the last one are not new, so the ledger does not require the files that were deleted.

// maxTrackedIfSkipping is the number of files that a lane with InOrder and SkipLoss tracks.
const maxTrackedIfSkipping = 10_000

// isLate reports whether a file has arrived after one with a higher name, although names are ordered.
func (l *lane) isLate(name string) bool {
	_, known := l.ledger.get(digestOf(name))
	return l.source.cfg.InOrder && name <= l.after && !known
}

// deletions are the files that a sweep did not find. Each can have moved, so it is forgotten only after all files of the next
// sweep have been handled. The first sweep can miss both names.
type deletions struct {
	files   map[uint64]extent
	horizon string // the highest name of the next sweep, or empty before it
}

// forgetFiles removes the files that are no longer required from the ledger.
func (l *lane) forgetFiles(found *listing) {
	if !found.swept {
		return
	}
	if excess := len(found.tracked) - maxTrackedIfSkipping; excess > 0 && l.source.cfg.SkipLoss {
		slices.Sort(found.tracked)
		for _, name := range found.tracked[:excess] {
			l.ledger.set(digestOf(name), extent{Size: forgotten})
		}
		l.floor = max(l.floor, found.tracked[excess-1])
	}
	d := &l.deletions
	if len(d.files) == 0 {
		if files, _ := l.ledger.size(); files > len(found.tracked) {
			*d = deletions{files: map[uint64]extent{}}
			l.ledger.copyTo(d.files)
			l.nextSweep = time.Time{}
		}
	} else if d.horizon == "" && !found.cut {
		d.horizon = max(l.after, found.highest)
	}
	if len(d.files) > 0 {
		for _, name := range found.tracked {
			delete(d.files, digestOf(name))
		}
	}
	if d.horizon != "" && (found.lowest == "" || found.lowest > d.horizon) {
		for digest := range d.files {
			l.ledger.set(digest, extent{Size: forgotten})
		}
		*d = deletions{}
	}
}
