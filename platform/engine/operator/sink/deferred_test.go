package sink

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
)

const deferredConfig = `{"guarantee":"at_least_once","deferred":true}`

func TestADeferredSinkWritesOnlyCommittedRows(t *testing.T) {
	nc := serve(t)
	requests := 0
	control := &operator.CheckpointControl{Requested: func(operator.CheckpointRequest) { requests++ }, PauseChanged: func() {}}
	r := openRig(t, nc, rigOptions{config: deferredConfig, control: control})
	r.write(0, 2)
	if requests != 1 {
		t.Errorf("the rows caused %d checkpoint requests, want 1", requests)
	}
	r.barrier(1)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.await(1)

	// The process fails after checkpoint 2 is committed and before the sink learns of it.
	r.write(2, 2)
	second := r.barrier(2)
	r.write(4, 2)
	r.barrier(3)
	r.close()
	if got := stored(t, nc); !slices.Equal(got, []int64{0, 1}) {
		t.Fatalf("before recovery, the topic contains %v", got)
	}

	// The next revision does not have to defer its own rows.
	r = openRig(t, nc, rigOptions{config: `{"guarantee":"at_least_once"}`, restored: second.Items, restoredFrom: 2})
	r.write(9, 1)
	r.await(2)
	r.barrier(4)
	r.op.Committed(operator.Commit{Checkpoint: 4})
	r.await(2, 4)
	if got := stored(t, nc); !slices.Equal(got, []int64{0, 1, 2, 3, 9}) {
		t.Errorf("after recovery, the topic contains %v", got)
	}
}
