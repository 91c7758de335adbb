package jobgraph

import (
	"maps"
	"testing"
)

func TestWatermarksAreReplicatedOnlyAfterAShuffle(t *testing.T) {
	g := &Graph{Edges: []Edge{
		{From: 0, To: 1, Partitioning: Hash},
		{From: 1, To: 2, Partitioning: Forward},
		{From: 0, To: 3, Partitioning: Forward},
		{From: 0, To: 4, Partitioning: Hash}, {From: 4, To: 4, Input: 1, Partitioning: Hash, Feedback: true},
		{From: 0, To: 5, Input: 0, Partitioning: Hash},
		{From: 1, To: 5, Input: 1, Partitioning: Hash},
		{From: 2, To: 5, Input: 2, Partitioning: Rebalance},
		{From: 3, To: 5, Input: 3, Partitioning: Hash},
		{From: 4, To: 5, Input: 4, Partitioning: Hash},
		{From: 1, To: 5, Input: 5, Partitioning: Hash}, {From: 2, To: 5, Input: 5, Partitioning: Hash},
	}}
	want := map[int]bool{0: false, 1: true, 2: true, 3: false, 4: false, 5: false}
	if got := g.ReplicatedWatermarks(5); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
