package raftmeta

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

func TestTheJournaledLogEqualsAListThroughCrashes(t *testing.T) {
	r, dir := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	useJournal := func() bool { return r.IntN(20) > 0 }
	s, err := openLogStore(dir, useJournal)
	var want []*raft.Log
	next, journaled := uint64(1), 0
	for step := uint64(1); step <= 400 && err == nil; step++ {
		switch action, at := r.IntN(20), r.IntN(len(want)+1); {
		case action == 0 && at < len(want): // a conflict with the leader
			err, next, want = s.DeleteRange(want[at].Index, next), want[at].Index, want[:at]
		case action == 1 && at > 0: // a snapshot
			err, want = s.DeleteRange(0, want[at-1].Index), want[at:]
		case action == 2: // the next append fails
			s.journal.Close()
		case action < 6: // a crash, possibly during a flush
			s.journal.Close()
			journaled += len(s.recent)
			if err = errors.Join(s.store.StoreLogs(s.recent[:len(s.recent)*r.IntN(2)]), s.store.Close()); err == nil {
				s, err = openLogStore(dir, useJournal)
			}
		default:
			from := len(want)
			for range 1 + r.IntN(3) {
				want, next = append(want, &raft.Log{Index: next, Term: step, Data: bytes.Repeat([]byte{byte(step)}, r.IntN(1<<r.IntN(20)))}), next+1
			}
			err = s.StoreLogs(want[from:])
		}
		if err == nil {
			compareLog(t, s, want)
		}
	}
	if err != nil || journaled == 0 {
		t.Fatalf("%v; %d entries were recovered from the journal", err, journaled)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "raft.journal")); err == nil {
		t.Error("the journal remains after a graceful shutdown")
	}
}

func compareLog(t *testing.T, s *logStore, want []*raft.Log) {
	t.Helper()
	var got raft.Log
	var wantFirst, wantLast uint64
	for _, log := range want {
		if wantFirst, wantLast = want[0].Index, log.Index; s.GetLog(log.Index, &got) != nil || got.Term != log.Term || !bytes.Equal(got.Data, log.Data) {
			t.Fatalf("entry %d differs", log.Index)
		}
	}
	first, _ := s.FirstIndex()
	if last, _ := s.LastIndex(); first != wantFirst || last != wantLast || !errors.Is(s.GetLog(last+1, &got), raft.ErrLogNotFound) {
		t.Fatalf("the log has the entries %d to %d, want %d to %d", first, last, wantFirst, wantLast)
	}
}
