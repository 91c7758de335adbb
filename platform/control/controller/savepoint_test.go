package controller_test

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
)

// The request races with the controller's watch of the catalog, and with the start of the job.
func TestASavepointOfANewPipelineWaitsForItsStart(t *testing.T) {
	for range 20 {
		open(t, runtimetest.NewWorld(3, 300), inMemory(), func(t *testing.T, h *house) {
			if id, err := h.control.Savepoint(t.Context(), h.apply(nil), "first"); id != "s1" || err != nil {
				t.Errorf("got savepoint %q and error %v, want s1", id, err)
			}
		})
	}
}
