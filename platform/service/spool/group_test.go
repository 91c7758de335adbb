package spool

import (
	"maps"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
)

func TestAGroupReportsTheRowsWhoseCountsDiffer(t *testing.T) {
	s := New(&operator.Context{SpillDir: t.TempDir()})
	defer s.Close()
	change := func(key, row string, side Side, effect Effect, count int64) {
		if err := s.Add(Change{Key: []byte(key), Row: []byte(row), Side: side, Effect: effect, Count: count}); err != nil {
			t.Fatal(err)
		}
	}
	change("bag", "both", Expected, Adds, 2)
	change("bag", "more", Expected, Adds, 3)
	change("bag", "canceled", Expected, Adds, 1)
	change("bag", "canceled", Expected, Adds, -1)
	change("bag", "retracted", Actual, Adds, -1)
	change("bag", "more", Actual, Adds, 1)
	change("bag", "both", Actual, Adds, 2)
	change("upsert", "old", Expected, Replaces, 1)
	change("upsert", "new", Expected, Replaces, 1)
	change("upsert", "old", Actual, Adds, 1)
	change("deleted", "old", Expected, Replaces, 1)
	change("deleted", "", Expected, Replaces, 0)
	change("empty", "", Actual, Adds, 0)
	got, keys := map[string][2]int64{}, 0
	err := s.Each(func(g *Group) error {
		keys++
		for row, counts := range g.Differences {
			got[g.Key+" "+row] = counts
		}
		return nil
	})
	want := map[string][2]int64{"bag more": {3, 1}, "bag retracted": {0, -1}, "upsert new": {1, 0}, "upsert old": {0, 1}}
	if err != nil || keys != 4 || !maps.Equal(got, want) {
		t.Errorf("got %v in %d groups, want %v in 4: %v", got, keys, want, err)
	}
}
