package fetch

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// barrier takes a checkpoint and gives what it holds.
func (r *rig) barrier(id uint64) (entries []state.Entry, items []snapshot.Item) {
	r.t.Helper()
	snap, err := r.op.Barrier(element.Barrier{ID: id})
	if err != nil {
		r.t.Fatal(err)
	}
	for e := range snap.Keyed.Entries() {
		e.Key, e.Sub, e.Value = bytes.Clone(e.Key), bytes.Clone(e.Sub), bytes.Clone(e.Value)
		entries = append(entries, e)
	}
	snap.Keyed.Release()
	return entries, snap.Items
}

func TestACounterIsForgottenAndNoKeyComesTwice(t *testing.T) {
	seed := testseed.Next(t)
	random := rand.New(rand.NewPCG(seed, 0))
	s := serve(t, func(w http.ResponseWriter, _ *http.Request, _ int) { fmt.Fprint(w, "ok") })
	config := Config{Allow: []string{s.URL}}
	r := open(t, config)
	defer func() { r.op.Close() }()
	asked, forgotten := 0, 0
	var all []state.Entry // of all checkpoints, oldest first
	for id := uint64(1); id < 60; id++ {
		for range random.IntN(4) {
			r.ask(fmt.Sprint(random.IntN(3)), s.URL, 1, time.Minute)
			asked++
		}
		r.wait(asked)
		if random.IntN(2) == 0 { // hours later
			if err := r.op.Timers(time.Now().Add(3 * KeepCounter).UnixMicro()); err != nil {
				t.Fatal(err)
			}
		}
		before := r.op.floor
		entries, items := r.barrier(id)
		all = append(all, entries...)
		if r.op.floor > before {
			forgotten++
		}
		if random.IntN(5) == 0 { // another process goes on from the checkpoint
			answers := r.answers
			if err := r.op.Close(); err != nil {
				t.Fatal(err)
			}
			r = open(t, config, all...)
			r.op.restoreFloor(items)
			r.answers = answers
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keys) != asked || forgotten == 0 {
		t.Errorf("%d keys for %d requests; forgotten %d times", len(s.keys), asked, forgotten)
	}
}
