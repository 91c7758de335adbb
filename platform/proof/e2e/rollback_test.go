package e2e

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const rollbackKeys = 200

// rollbackWorld runs a pipeline that counts keys. Each round feeds every key once, and so adds one row per key.
type rollbackWorld struct {
	*world
	t      *testing.T
	feed   *counts
	out    string
	rounds int64
}

// round feeds a round and waits for its output.
func (w *rollbackWorld) round() {
	w.t.Helper()
	if err := w.feed.feed(w.t.Context(), rollbackKeys, 1); err != nil {
		w.t.Fatal(err)
	}
	w.rounds++
	got := map[reached]int{}
	w.follow(w.t, w.out, func(m Message) error { return visitCounts(m, got) }, func() bool {
		for k := range int64(rollbackKeys) {
			if got[reached{k, w.rounds}] == 0 {
				return false
			}
		}
		return true
	})
}

func (w *rollbackWorld) weir(args ...string) {
	w.t.Helper()
	if _, err := w.setup.Weir(w.t.Context(), nil, args...); err != nil {
		w.t.Fatal(err)
	}
}

// offline calls change with the directory of the output stream after end has ended the server, and starts it again.
func (w *rollbackWorld) offline(end func() error, change func(stream string) error) {
	w.t.Helper()
	found, err := filepath.Glob(filepath.Join(w.setup.DataDir(), "nats", "jetstream", "*", "streams", w.out))
	if err != nil || len(found) != 1 {
		w.t.Fatalf("the stream is stored in %v: %v", found, err)
	}
	if err := errors.Join(end(), change(found[0])); err != nil {
		w.t.Fatal(err)
	}
	if w.process, err = w.setup.Start(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	if err := awaitNATS(within(w.t, patience), w.nc, w.process.Ended()); err != nil {
		w.t.Fatal(err)
	}
}

// failsWithLoss waits for a failure of an attempt after the given one, and returns that attempt.
func (w *rollbackWorld) failsWithLoss(after uint64) uint64 {
	w.t.Helper()
	s, err := w.client.Await(within(w.t, patience), "rollback", "a failure", func(s *weirv1.PipelineStatus) bool {
		return s.Pipeline.State == "failed" && s.Pipeline.Attempt > after
	})
	if err != nil {
		w.t.Fatal(err)
	}
	if p := s.Pipeline; !strings.Contains(p.Error, "data_lost in topic rollback-out") || !strings.Contains(p.Error, "output of checkpoint") || !strings.Contains(p.ErrorHint, "--accept-data-loss") {
		w.t.Fatalf("it failed with %q, hint %q", p.Error, p.ErrorHint)
	}
	return s.Pipeline.Attempt
}

// The output topic repeatedly comes back with older data, while the input and the checkpoints are intact.
func TestARolledBackDestinationStopsTheJobUntilTheLossIsAccepted(t *testing.T) {
	w := &rollbackWorld{world: alone(t), t: t}
	if err := w.client.PushModule(t.Context(), "count", built.count); err != nil {
		t.Fatal(err)
	}
	w.feed, w.out = newCounts(w.nc, w.topic(t, "rollback-in", 4), "rollback-in", 4), w.topic(t, "rollback-out", 4)
	w.apply(t, countPipeline, "rollback")
	stop := func() error { return w.process.Stop() }
	kill := func() error {
		w.process.Kill()
		return nil
	}
	w.round()
	lost := map[int64]bool{} // the rounds that may be missing
	for _, c := range []struct {
		name    string
		before  func() // the rollback
		end     func() error
		stopped bool
	}{
		{"killed", func() {}, kill, false},
		{"stopped", func() { w.weir("pipeline", "stop", "rollback") }, stop, true},
		{"rescaled", func() {
			w.weir("pipeline", "rescale", "rollback", "--parallelism", "1")
			w.weir("pipeline", "stop", "rollback")
		}, kill, true},
	} {
		t.Log(c.name)
		saved := filepath.Join(t.TempDir(), "stream")
		w.offline(stop, func(stream string) error { return os.CopyFS(saved, os.DirFS(stream)) })
		for range 2 { // the last checkpoint can contain the second round, but not the first
			w.round()
			lost[w.rounds] = true
		}
		c.before()
		attempt := w.state(t, "rollback", "running", "stopped").Pipeline.Attempt
		w.offline(c.end, func(stream string) error {
			journals, err := filepath.Glob(filepath.Join(w.setup.DataDir(), "nats", "journal-*"))
			for _, journal := range journals { // they would restore the stream
				err = errors.Join(err, os.Remove(journal))
			}
			err = errors.Join(err, os.RemoveAll(filepath.Join(filepath.Dir(stream), ".weir-ends"))) // it would take the stream offline
			return errors.Join(err, os.RemoveAll(stream), os.Rename(saved, stream))
		})
		if c.stopped {
			w.weir("pipeline", "resume", "rollback")
		}
		attempt = w.failsWithLoss(attempt)
		w.weir("pipeline", "resume", "rollback")
		w.failsWithLoss(attempt)
		w.weir("pipeline", "resume", "rollback", "--accept-data-loss")
		w.round()
	}
	w.offline(kill, func(string) error { return nil })
	w.round()

	got, want := map[reached]int{}, map[reached]int{}
	if _, err := ReadStream(t.Context(), w.nc, w.out, 1, func(m Message) error { return visitCounts(m, got) }); err != nil {
		t.Fatal(err)
	}
	for round := int64(1); round <= w.rounds; round++ {
		for k := range int64(rollbackKeys) {
			if r := (reached{k, round}); !lost[round] || got[r] > 0 {
				want[r] = 1
			}
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("the topic has %d different rows, want %d, each of them once", len(got), len(want))
	}
}
