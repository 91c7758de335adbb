package controller_test

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

func TestALostWorkerIsListedUntilItRejoins(t *testing.T) {
	open(t, runtimetest.NewWorld(3, 300), inMemory(), func(t *testing.T, h *house) {
		enter := func() uint64 {
			return h.propose(&catalog.RegisterWorker{At: time.Now().UnixMicro(), ID: "other", Address: "other:7070", Node: "rack-2", Slots: 1, Version: "v1", Level: catalog.Format}).Number
		}
		left := h.propose(&catalog.RegisterWorker{At: time.Now().UnixMicro(), ID: "guest", Address: "guest:7070", Slots: 1, Version: "v1", Level: catalog.Format}).Number
		h.propose(&catalog.RemoveWorker{At: time.Now().UnixMicro(), Epoch: left, Reason: "it left", Left: true})
		begun := time.Now()
		epoch := enter()
		for len(h.control.Lost()) == 0 { // the time is virtual
			time.Sleep(100 * time.Millisecond)
			if time.Since(begun) > time.Duration(10*scheduler.Lease)*time.Microsecond {
				t.Fatal("it never connected, and is not lost")
			}
		}
		lost := h.control.Lost()
		if len(lost) != 1 || lost[0].Epoch != epoch || lost[0].ID != "other" || lost[0].Node != "rack-2" || !strings.Contains(lost[0].Reason, "no heartbeat") || lost[0].At.Before(begun) {
			t.Errorf("lost are %+v", lost)
		}
		enter()
		if lost := h.control.Lost(); len(lost) != 0 {
			t.Errorf("it is back, and lost are %+v", lost)
		}
	})
}
