package view

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/platform/store/snapshot"
)

func TestAnIndexIsRebuiltUnlessAllTasksFinished(t *testing.T) {
	x := Index{Operator: "x"}
	ready, building := snapshot.Item{Kind: itemReady, Key: "x"}, snapshot.Item{Kind: itemBuilding, Key: "x"}
	for _, c := range []struct {
		items []snapshot.Item
		want  bool
	}{
		{[]snapshot.Item{{Kind: itemReady, Key: "other"}}, false},
		{[]snapshot.Item{ready, building}, false},
		{[]snapshot.Item{ready, ready, {Kind: itemBuilding, Key: "other"}}, true},
	} {
		if got := x.restoredReady(c.items); got != c.want {
			t.Errorf("%v: got %t, want %t", c.items, got, c.want)
		}
	}
}

func FuzzIndexEntry(f *testing.F) {
	f.Add(uint8(0), []byte("\x00key"), []byte("\x01\x00\x01value"))
	f.Fuzz(func(t *testing.T, columns uint8, position, value []byte) {
		var e IndexEntry
		if e.Decode(1+int(columns)%MaxIndexColumns, position, value) == nil && (!bytes.HasSuffix(position, e.Key) || !bytes.HasSuffix(value, e.Value)) {
			t.Errorf("got %+v", e)
		}
	})
}
