package source

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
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

func TestAPartlyCorrectedTableIsIncompleteUntilItsSnapshotEnds(t *testing.T) {
	m := &Operator{ctx: &operator.Context{Meter: &operator.Meter{}}, splits: []*split{{}}}
	l := &sharedLog{members: []*Operator{m}, tables: newTableTracker([]*Operator{m}, nil)}
	correcting := connector.TableStatus{Phase: connector.TableResyncing, Detail: "a cascade", Outdated: true}
	for _, status := range []connector.TableStatus{correcting, correcting, {Phase: connector.TableStreaming}} {
		l.progress = connector.LogProgress{
			Snapshot: status.Detail, Positions: func() []connector.Position { return nil },
			Status: func() []connector.TableStatus { return []connector.TableStatus{status} },
		}
		l.barrier(element.Barrier{})
		if gaps, repaired := m.ctx.Meter.InputGaps.Load(), m.TakeGapsRepaired(); gaps != 1 || repaired == status.Outdated {
			t.Errorf("%+v: got %d gaps, repaired: %t", status, gaps, repaired)
		}
	}
}
