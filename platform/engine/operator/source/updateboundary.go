package source

import "github.com/weirstream/weir/platform/record/batch"

// maxUpdateFetches is how many fetches are emitted together to complete an update. A retraction does not show whether a
// replacement follows, so the search for one must end.
const maxUpdateFetches = 8

// updateBoundary keeps barriers out of an update whose halves are separate records, if both are already stored. A barrier can
// follow any fetch, so a fetch that ends with retractions is emitted together with as many further rows. It belongs to the
// reader's goroutine.
type updateBoundary struct {
	fetches    []fetched
	missing    int  // the retractions of the last run that no addition has followed
	retracting bool // the last row was a retraction
}

// add takes ownership of a fetch, and returns the fetches to emit. They are valid until the next call.
func (u *updateBoundary) add(f fetched) []fetched {
	if b := f.Batch; b != nil && (len(b.Kinds) > 0 || u.missing > 0) {
		for i := range b.Len() {
			u.count(batch.TakesBack(b.Kind(b.Row(i))))
		}
	}
	f.midUpdate = u.missing > 0 && f.More && !f.last && len(u.fetches)+1 < maxUpdateFetches
	if u.fetches = append(u.fetches, f); f.midUpdate {
		return nil
	}
	complete := u.fetches
	*u = updateBoundary{fetches: complete[:0]}
	return complete
}

func (u *updateBoundary) count(retracts bool) {
	switch {
	case !retracts:
		u.missing = max(u.missing-1, 0)
	case u.retracting:
		u.missing++
	default:
		u.missing = 1
	}
	u.retracting = retracts
}

// releaseFetches releases the batches of fetches that will not be emitted.
func releaseFetches(fetches ...fetched) {
	for i := range fetches {
		if b := fetches[i].Batch; b != nil {
			b.Release()
		}
	}
}
