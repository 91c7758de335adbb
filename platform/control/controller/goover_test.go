package controller_test

import (
	"encoding/json"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// coded returns the test graph with the given code for its counter.
func coded(code string) *jobgraph.Graph {
	g := graph()
	g.Stages[1].Operators[0].Config = json.RawMessage(strconv.Quote(code))
	return g
}

func (h *house) runs(uid string, revision, attempt uint64) {
	h.t.Helper()
	h.until(uid, "revision "+strconv.FormatUint(revision, 10), func(j catalog.Job) bool { return j.Revision == revision && j.State == catalog.JobRunning })
	if j := h.job(uid); j.Attempt != attempt {
		h.t.Errorf("revision %d runs in attempt %d, want %d", revision, j.Attempt, attempt)
	}
}

func TestTasksAreHotSwappedWithoutARestart(t *testing.T) {
	w := runtimetest.NewWorld(3, 500)
	open(t, w, inMemory(), func(t *testing.T, h *house) {
		uid := h.give(coded("one"), nil, false)
		h.runs(uid, 1, 1)
		w.Allow(100)
		h.shown(uid)
		h.give(coded("two"), nil, true)
		h.runs(uid, 2, 1)
		w.Allow(200)
		h.shown(uid)
		if one, two := w.Counted("one"), w.Counted("two"); one != 300 || two != 300 {
			t.Errorf("the code before has counted %d rows, the new one %d, want 300 each", one, two)
		}
		// After a restart, the tasks run the current code on the state that both versions have produced.
		var failed atomic.Bool
		w.SetBefore(func(operator.Identity, int) error {
			if !failed.Swap(true) {
				return errors.New("the network broke")
			}
			return nil
		})
		w.Allow(300)
		h.until(uid, "another attempt", func(j catalog.Job) bool { return j.Attempt == 2 })
		h.runs(uid, 2, 2)
		h.shown(uid)
		if one := w.Counted("one"); one != 300 {
			t.Errorf("the code of then has counted %d rows", one)
		}
		// A change that cannot be hot swapped restarts the job.
		g := coded("two")
		g.Stages[1].Operators[1].Config = json.RawMessage(`{"other":true}`)
		h.give(g, nil, true)
		h.runs(uid, 3, 3)
		w.Allow(500)
		h.state(uid, catalog.JobFinished)
		h.exact(1500)
	})
}

func TestCodeThatFailsImmediatelyIsRolledBack(t *testing.T) {
	for name, alike := range map[string]bool{"behind a barrier": true, "by a restart": false} {
		t.Run(name, func(t *testing.T) {
			w := runtimetest.NewWorld(3, 300)
			open(t, w, inMemory(), func(t *testing.T, h *house) {
				uid := h.give(coded("one"), nil, false)
				h.runs(uid, 1, 1)
				w.Allow(100)
				h.shown(uid)
				h.give(coded(runtimetest.Broken), nil, alike)
				h.until(uid, "the broken revision", func(j catalog.Job) bool { return j.Revision == 2 && j.State == catalog.JobRunning })
				w.Allow(200)
				h.until(uid, "the revision before", func(j catalog.Job) bool { return j.Revision == 3 && j.State == catalog.JobRunning })
				h.shown(uid)
				p, _ := h.node.View().Pipeline(uid)
				failed, ok := h.node.View().TakenBack(p)
				if !ok || failed.Number() != 2 || !mentions(failed.Failed.Text, "this code is broken") {
					t.Errorf("taken back is %+v", failed)
				}
				// The broken code is applied again, and then fixed.
				h.give(coded(runtimetest.Broken), nil, alike)
				h.give(coded("two"), nil, true)
				w.Allow(300)
				h.state(uid, catalog.JobFinished)
				h.exact(900)
			})
		})
	}
}
