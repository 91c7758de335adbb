package aggfunc

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/weirstream/weir/platform/record/batch"
)

// No aggregate contains a row that a UDF has rejected, so the retraction of that row must be rejected too. The group's map
// counts these rows, in total and by the digest of their arguments:
//
//	| number of the first UDF call 1 | 'r' |             -> | rows 8 |
//	| number of the first UDF call 1 | 'r' | digest 16 | -> | rows 8 |

const retractsRejected = "the row that is retracted was rejected by a user-defined aggregate, so its group does not contain it"

func (s *Set) rejectedPrefix() []byte { return []byte{s.folds[0].id[0], 'r'} }

// HasRejected reports whether a group has rejected rows that can still be retracted.
func (s *Set) HasRejected(maps GroupMaps, group uint32) bool {
	if !s.changelog || !s.Folds() {
		return false
	}
	_, ok := maps.Get(group, s.rejectedPrefix())
	return ok
}

// RejectRetractions removes the retractions of rows that were rejected in earlier batches. It must precede SkipExpired, which
// would subtract them from their groups.
func (s *Set) RejectRetractions(r *Rows, b *batch.Batch, refuse func(why string, b *batch.Batch, row int) error) error {
	if !s.Folds() {
		return nil
	}
	bad, err := s.retractRejected(r)
	if err != nil || len(bad) == 0 {
		return err
	}
	return s.reject(r, bad, b, refuse)
}

// ClearAggregates deletes the map of a group, except for the record of its rejected rows.
func (s *Set) ClearAggregates(maps *StateMaps, group uint32) error {
	rejected := Renewing{GroupMaps: maps}
	if s.HasRejected(maps, group) {
		rejected.Each(group, s.rejectedPrefix(), func(_, _ []byte) bool { return true })
	}
	maps.Clear(group)
	return rejected.Renew()
}

func (s *Set) rejectedKey(r *Rows, i int) []byte {
	var arguments []byte
	for c := range s.calls {
		for _, at := range []int{s.calls[c].over, s.calls[c].filter} {
			if at >= 0 {
				v := newValue(*r.Columns[at].Type)
				arguments = v.pack(arguments, &r.Columns[at], int(r.Rows[i]))
			}
		}
	}
	digest := sha256.Sum256(arguments)
	return append(s.rejectedPrefix(), digest[:16]...)
}

// recordRejected records that row i has been rejected.
func (s *Set) recordRejected(r *Rows, i int) error {
	if !s.changelog || r.sign(i) < 0 {
		return nil
	}
	return s.countRejected(r, i, s.rejectedKey(r, i))
}

// retractRejected returns the retractions of rejected rows, and forgets those rows.
func (s *Set) retractRejected(r *Rows) (refused []Refused, _ error) {
	for i, sign := range r.Signs {
		if sign > 0 || !s.HasRejected(r.GroupMaps, r.Groups[i]) {
			continue
		}
		key := s.rejectedKey(r, i)
		if _, ok := r.GroupMaps.Get(r.Groups[i], key); !ok {
			continue
		}
		if err := s.countRejected(r, i, key); err != nil {
			return nil, err
		}
		refused = append(refused, Refused{r.Rows[i], retractsRejected})
	}
	return refused, nil
}

// countRejected adds the sign of row i to both of its counters.
func (s *Set) countRejected(r *Rows, i int, rowKey []byte) error {
	for _, key := range [][]byte{rowKey, s.rejectedPrefix()} {
		count := r.sign(i)
		if stored, ok := r.GroupMaps.Get(r.Groups[i], key); ok {
			count += load(stored)
		}
		if count <= 0 {
			r.GroupMaps.Delete(r.Groups[i], key)
		} else if err := r.GroupMaps.Put(r.Groups[i], key, binary.LittleEndian.AppendUint64(nil, uint64(count))); err != nil {
			return err
		}
	}
	return nil
}
