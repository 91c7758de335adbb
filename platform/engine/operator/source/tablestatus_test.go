package source

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestATableStreamsOnceTheEndOfItsSnapshotIsCommitted(t *testing.T) {
	calls := 0
	status := func(phase connector.TablePhase, request int64) statusFunc {
		return func() []connector.TableStatus {
			calls++
			return []connector.TableStatus{{Name: "t", Phase: phase, Requested: request}}
		}
	}
	meter := &operator.Meter{}
	tracker := newTableTracker([]*Operator{{ctx: &operator.Context{Meter: meter}}}, status(connector.TableSnapshotting, 0))
	expect := func(want connector.TablePhase) {
		t.Helper()
		if calls > 0 {
			t.Error("the task has listed the tables")
		}
		before := meter.Moved()
		if got := meter.Tables()[0].Phase; got != want || (meter.Moved() == before) != (want == connector.TableStreaming) {
			t.Errorf("got %s and %d checkpoint requests, want %s", got, meter.Moved()-before, want)
		}
		calls = 0
	}
	tracker.barrier(1)
	tracker.advance(status(connector.TableStreaming, 0))
	tracker.barrier(2)
	tracker.commit(1)
	expect(connector.TableSnapshotting)
	tracker.commit(2)
	expect(connector.TableStreaming)
	tracker.advance(status(connector.TableStreaming, 7))
	expect(connector.TableResyncing)
	tracker.barrier(3)
	tracker.commit(3)
	expect(connector.TableStreaming)
}
