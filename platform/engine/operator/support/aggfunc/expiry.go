package aggfunc

import "slices"

// With a state TTL, an accumulator can receive retractions of rows that it no longer contains. As in Flink,
// a retraction is ignored if the accumulator is empty, and an accumulator that becomes empty is reset.

// counted is implemented by functions whose accumulator starts with the number of values it contains.
type counted interface{ startsWithCount() }

func (countRows) startsWithCount()     {}
func (countValues) startsWithCount()   {}
func (sumInts) startsWithCount()       {}
func (sumDecimals) startsWithCount()   {}
func (meanOfBigInts) startsWithCount() {}
func (sumExactly) startsWithCount()    {}
func (deviation) startsWithCount()     {}

// trimmer drops the rows of a batch up to the last point at which their accumulator is empty.
type trimmer struct {
	counts []int64 // by group
	from   []int   // by group: index of the first row that is kept
	reset  []uint32
	rows   Rows
}

// trim returns the rows that remain for the accumulator at offset, and resets the accumulators that become
// empty. Rows that are NULL in column are not counted; a negative column counts all rows.
func (t *trimmer) trim(r *Rows, offset, width, column int) *Rows {
	t.counts, t.from, t.reset = t.counts[:0], t.from[:0], t.reset[:0]
	for _, acc := range r.Accs {
		t.counts, t.from = append(t.counts, max(countOf(acc[offset:]), 0)), append(t.from, 0)
	}
	for i, g := range r.Groups {
		if column >= 0 && r.Columns[column].Null(int(r.Rows[i])) {
			continue
		}
		if t.counts[g] += r.sign(i); t.counts[g] <= 0 {
			t.counts[g], t.from[g] = 0, i+1
		}
	}
	for g, acc := range r.Accs {
		if t.from[g] > 0 || countOf(acc[offset:]) < 0 {
			clear(acc[offset : offset+width])
			t.reset = append(t.reset, uint32(g))
		}
	}
	if len(t.reset) == 0 {
		return r
	}
	rows, groups, signs := t.rows.Rows[:0], t.rows.Groups[:0], t.rows.Signs[:0]
	for i, g := range r.Groups {
		if i >= t.from[g] {
			rows, groups, signs = append(rows, r.Rows[i]), append(groups, g), append(signs, int8(r.sign(i)))
		}
	}
	t.rows = *r
	t.rows.Rows, t.rows.Groups, t.rows.Signs = rows, groups, signs
	return &t.rows
}

// SkipExpired returns r without the retractions of rows whose group has expired. It resets the accumulators
// of groups that become empty and returns those groups, whose maps the caller must clear.
func (s *Set) SkipExpired(r *Rows) (remaining *Rows, emptied []uint32) {
	remaining = s.groups.trim(r, 0, s.width, -1)
	return remaining, s.groups.reset
}

// Renewing wraps GroupMaps and restarts the TTL of the entries that are read. Entries expire individually, so
// without it the result of a live group would change without a retraction.
type Renewing struct {
	GroupMaps
	read []renewal
}

type renewal struct {
	group      uint32
	key, value []byte
}

// Get implements GroupMaps.
func (r *Renewing) Get(group uint32, key []byte) ([]byte, bool) {
	value, ok := r.GroupMaps.Get(group, key)
	if ok {
		r.read = append(r.read, renewal{group, slices.Clone(key), slices.Clone(value)})
	}
	return value, ok
}

// Each implements GroupMaps.
func (r *Renewing) Each(group uint32, prefix []byte, visit func(key, value []byte) bool) {
	r.GroupMaps.Each(group, prefix, func(key, value []byte) bool {
		r.read = append(r.read, renewal{group, slices.Clone(key), slices.Clone(value)})
		return visit(key, value)
	})
}

// Renew rewrites the entries that were read since the last call.
func (r *Renewing) Renew() error {
	for _, e := range r.read {
		if err := r.Put(e.group, e.key, e.value); err != nil {
			return err
		}
	}
	clear(r.read)
	r.read = r.read[:0]
	return nil
}
