package postgres

import (
	"hash/fnv"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxStaleKeys bounds the size of a position. Beyond it, all stored rows of the table count as stale.
	maxStaleKeys = 256
	// maxStorableBytes is the size of a row's values above which the row may not fit in state.
	maxStorableBytes = state.MaxValueBytes - 16<<10
)

// staleKeys are the keys whose latest change may have become a dead letter. Their stored rows are outdated or missing, so they
// cannot supply unchanged TOAST values. A value is never modified.
type staleKeys struct {
	Hashes []uint64 `json:"hashes,omitempty"`
	All    bool     `json:"all,omitempty"`
}

func (s staleKeys) contains(key uint64) bool { return s.All || slices.Contains(s.Hashes, key) }

// with returns the set after a change of a key.
func (s staleKeys) with(key uint64, stale bool) staleKeys {
	switch {
	case s.All || s.contains(key) == stale:
		return s
	case !stale:
		return staleKeys{Hashes: slices.DeleteFunc(slices.Clone(s.Hashes), func(h uint64) bool { return h == key })}
	case len(s.Hashes) == maxStaleKeys:
		return staleKeys{All: true}
	}
	return staleKeys{Hashes: append(slices.Clone(s.Hashes), key)}
}

// RejectsNullIn declares that a row can become a dead letter after it was read, if one of these columns is NULL.
func (s *Capture) RejectsNullIn(columns []int) { s.timeColumns = columns }

// keyHash hashes the key among the values of a row.
func (r *tableReader) keyHash(values [][]byte) uint64 {
	h := fnv.New64a()
	for _, at := range r.rows.Key {
		_, _ = h.Write(values[at])
		_, _ = h.Write([]byte{0})
	}
	return h.Sum64()
}

// noteStored records whether a row will replace the stored row of its key. decodeErr is the reason why it is rejected, or nil.
func (r *tableReader) noteStored(values [][]byte, kind batch.Kind, decodeErr error) {
	if !r.storedValues || values == nil {
		return
	}
	if stale := r.mayBeRejected(values, kind, decodeErr); stale || len(r.at.Stale.Hashes) > 0 {
		r.at.Stale = r.at.Stale.with(r.keyHash(values), stale)
	}
}

func (r *tableReader) mayBeRejected(values [][]byte, kind batch.Kind, decodeErr error) bool {
	size := 0
	for _, v := range values {
		size += len(v)
	}
	lacksTime := slices.ContainsFunc(r.timeColumns, func(at int) bool { return values[at] == nil })
	return decodeErr != nil || kind != batch.Delete && (lacksTime || size > maxStorableBytes)
}

func (s staleKeys) union(other staleKeys) staleKeys {
	if other.All {
		return other
	}
	for _, key := range other.Hashes {
		s = s.with(key, true)
	}
	return s
}
