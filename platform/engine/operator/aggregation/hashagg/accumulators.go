package hashagg

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
)

// entryOverhead is the approximate size of an entry in aggfunc.MemoryMaps, besides its key and value.
const entryOverhead = 96

// accumulators stores the accumulators of a set of aggregates in one slice, by group number.
type accumulators struct {
	set       *aggfunc.Set
	bytes     []byte
	groupMaps groupMaps
	rows      aggfunc.Rows
}

func newAccumulators(calls []aggfunc.Call, in *schema.Schema) (*accumulators, error) {
	set, err := aggfunc.New(calls, in, false)
	return &accumulators{set: set}, err
}

func (a *accumulators) of(group int) []byte { return a.bytes[group*a.set.Width():][:a.set.Width()] }

// grow adds empty accumulators until there are n.
func (a *accumulators) grow(n int) {
	at, size := len(a.bytes), n*a.set.Width()
	if size > cap(a.bytes) {
		a.bytes = append(make([]byte, 0, max(size, 2*at)), a.bytes...) // slices.Grow would touch the unused pages
	}
	a.bytes = a.bytes[:size]
	clear(a.bytes[at:])
}

func (a *accumulators) size() int { return cap(a.bytes) + a.groupMaps.bytes }

// add adds the listed rows to their groups. The work of aggfunc is proportional to the number of accumulators that it
// is given, so it gets one per row if there are more groups than rows.
func (a *accumulators) add(columns []frame.Column, rows, groups []int32) error {
	r := &a.rows
	r.Columns, r.Rows, r.GroupMaps = columns, rows, &a.groupMaps
	r.Groups, r.Accs = slices.Grow(r.Groups[:0], len(rows))[:len(rows)], r.Accs[:0]
	if n := len(a.bytes) / a.set.Width(); n <= len(rows) {
		for i, group := range groups {
			r.Groups[i] = uint32(group)
		}
		for group := range n {
			r.Accs = append(r.Accs, a.of(group))
		}
		return a.set.Add(r)
	}
	for i, group := range groups {
		if i == 0 || group != groups[i-1] {
			r.Accs, a.groupMaps.groups = append(r.Accs, a.of(int(group))), append(a.groupMaps.groups, group)
		}
		r.Groups[i] = uint32(len(r.Accs) - 1)
	}
	defer func() { a.groupMaps.groups = a.groupMaps.groups[:0] }()
	return a.set.Add(r)
}

// merge merges the listed values of a column of partial accumulators into their groups.
func (a *accumulators) merge(partial *frame.Column, rows, groups []int32) error {
	for i, row := range rows {
		if err := a.set.Merge(a.of(int(groups[i])), partial.BytesAt(int(row)), nil, 0, nil, 0); err != nil {
			return err
		}
	}
	return nil
}

// maps implements aggfunc.GroupMaps and tracks their size.
type groupMaps struct {
	held   aggfunc.MemoryMaps
	groups []int32 // if not empty, maps the groups that aggfunc sees to group numbers
	bytes  int
}

func (s *groupMaps) number(group uint32) uint32 {
	if len(s.groups) > 0 {
		return uint32(s.groups[group])
	}
	return group
}

func (s *groupMaps) Get(group uint32, key []byte) ([]byte, bool) {
	return s.held.Get(s.number(group), key)
}

func (s *groupMaps) Put(group uint32, key, value []byte) error {
	s.subtract(group, key)
	s.bytes += len(key) + len(value) + entryOverhead
	return s.held.Put(s.number(group), key, value)
}

func (s *groupMaps) Delete(group uint32, key []byte) {
	s.subtract(group, key)
	s.held.Delete(s.number(group), key)
}

func (s *groupMaps) subtract(group uint32, key []byte) {
	if old, ok := s.Get(group, key); ok {
		s.bytes -= len(key) + len(old) + entryOverhead
	}
}

func (s *groupMaps) Each(group uint32, prefix []byte, visit func(key, value []byte) bool) {
	s.held.Each(s.number(group), prefix, visit)
}
