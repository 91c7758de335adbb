package shadow

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/spool"
)

// listing selects the first MaxKeys differing keys, and the first MaxRowsPerKey rows of each side, from rows in any order. Its
// size is bounded. A key that ends up among the first was never evicted, so it has seen all of its rows.
type listing struct {
	byKey map[string]*[2][]sample // by truncated key
	last  *string                 // no later key can be among the first; nil until the first eviction
}

// sample is a truncated row, with its count on one side.
type sample struct {
	row   string
	count int64
}

func newListing() *listing { return &listing{byKey: map[string]*[2][]sample{}} }

// add considers a row whose counts differ.
func (l *listing) add(key, row string, counts [2]int64) {
	if key = truncate(key); l.last != nil && key > *l.last {
		return
	}
	sides := l.byKey[key]
	if sides == nil {
		sides = new([2][]sample)
		l.byKey[strings.Clone(key)] = sides
	}
	row = truncate(row)
	for side, samples := range sides {
		at, _ := slices.BinarySearchFunc(samples, row, func(s sample, row string) int { return strings.Compare(s.row, row) })
		if counts[side] != 0 && at < MaxRowsPerKey {
			samples = slices.Insert(samples, at, sample{strings.Clone(row), counts[side]})
			sides[side] = samples[:min(len(samples), MaxRowsPerKey)]
		}
	}
	if len(l.byKey) == 2*MaxKeys {
		keys := slices.Sorted(maps.Keys(l.byKey))
		for _, evicted := range keys[MaxKeys:] {
			delete(l.byKey, evicted)
		}
		l.last = &keys[MaxKeys-1]
	}
}

// differences returns the selected keys in order.
func (l *listing) differences() (out []*weirv1.ShadowDifference) {
	keys := slices.Sorted(maps.Keys(l.byKey))
	for _, key := range keys[:min(len(keys), MaxKeys)] {
		sides := l.byKey[key]
		out = append(out, &weirv1.ShadowDifference{Key: key, ProductionRows: describe(sides[spool.Expected]), ShadowRows: describe(sides[spool.Actual])})
	}
	return out
}

func describe(samples []sample) (rows []string) {
	for _, s := range samples {
		if s.count < 0 {
			s.row, s.count = "-"+s.row, -s.count
		}
		if s.count > 1 {
			s.row += fmt.Sprintf(" (%d times)", s.count)
		}
		rows = append(rows, s.row)
	}
	return rows
}
