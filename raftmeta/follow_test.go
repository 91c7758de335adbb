package raftmeta

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

func TestARaftLogIsCompleteIfASnapshotCoversItsGap(t *testing.T) {
	entry := func(index, term uint64) *raft.Log { return &raft.Log{Index: index, Term: term, Type: raft.LogNoop} }
	run := func(first, last, term uint64) (list []*raft.Log) {
		for i := first; i <= last; i++ {
			list = append(list, entry(i, term))
		}
		return list
	}
	for _, c := range []struct {
		name        string
		log         []*raft.Log
		image, term uint64
		want        string // first to last, or damaged
	}{
		{"no image", run(1, 5, 1), 0, 0, "1-5"},
		{"an image in the middle", run(1, 5, 1), 3, 1, "1-5"},
		{"an image just before", run(4, 5, 1), 3, 1, "4-5"},
		{"killed before the log was removed", run(1, 5, 1), 41, 2, "0-0"},
		{"and written on", append(run(1, 5, 1), run(42, 44, 2)...), 41, 2, "42-44"},
		{"and then an image of its own", append(run(1, 5, 1), run(42, 44, 2)...), 43, 2, "42-44"},
		{"entries that another leader has replaced", run(1, 60, 1), 41, 2, "0-0"},
		{"a gap that no image fills", append(run(1, 5, 1), run(42, 44, 2)...), 40, 2, "damaged"},
		{"a gap without an image", append(run(1, 2, 1), run(4, 5, 1)...), 0, 0, "damaged"},
		{"the image is gone", run(42, 44, 2), 0, 0, "damaged"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "raft.db")
			s, err := openStore(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(s.StoreLogs(c.log), s.Close()); err != nil {
				t.Fatal(err)
			}
			if s, err = openStore(path); err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			err = s.follow(c.image, c.term)
			first, last, _ := s.edges()
			got := fmt.Sprintf("%d-%d", first, last)
			if errors.Is(err, ErrDamaged) {
				got = "damaged"
			} else if err != nil {
				t.Fatal(err)
			}
			if got != c.want {
				t.Errorf("entries %s, want %s", got, c.want)
			}
		})
	}
}

func TestAFollowerKilledDuringASnapshotInstallRestarts(t *testing.T) {
	ctx := within(t)
	var peers []Peer
	for _, id := range []string{"a", "b", "c"} {
		peers = append(peers, Peer{ID: id, Address: freePort(t)})
	}
	var nodes []*Node
	for _, p := range peers {
		nodes = append(nodes, open(t, Options{NodeID: p.ID, DataDir: t.TempDir(), Bind: p.Address, Peers: peers, TrailingLogs: 1}))
	}
	leader := write(t, ctx, nodes, 0)
	var late *Node
	var rest []*Node
	for _, n := range nodes {
		if n != leader && late == nil {
			late = n
		} else {
			rest = append(rest, n)
		}
	}
	until := func(writes uint64) {
		t.Helper()
		revision := writes + 1 // the first revision sets the format
		for ctx.Err() == nil && late.View().Revision != revision {
			settle(ctx)
		}
		if late.View().Revision != revision {
			t.Fatalf("the follower is at revision %d, want %d", late.View().Revision, revision)
		}
	}
	until(1)
	if err := late.Close(); err != nil {
		t.Fatal(err)
	}
	db := filepath.Join(late.options.DataDir, "raft.db")
	before, err := os.ReadFile(db)
	if err != nil {
		t.Fatal(err)
	}
	for i := 1; i < 20; i++ {
		write(t, ctx, rest, i)
	}
	for _, n := range rest {
		if err := n.Image(ctx); err != nil {
			t.Fatal(err)
		}
	}
	late = open(t, late.options)
	until(20)
	if err := late.Close(); err != nil {
		t.Fatal(err)
	}
	// The state after the kill: the snapshot is stored, but the Raft log has not been removed yet.
	if err := os.WriteFile(db, before, 0o600); err != nil {
		t.Fatal(err)
	}
	for i := 20; i < 23; i++ { // it continues writing, and restarts again
		late = open(t, late.options)
		write(t, ctx, rest, i)
		until(uint64(i + 1))
		if err := late.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
