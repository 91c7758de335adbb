package server

import (
	"strings"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// snapshot returns the metrics of the process and of its own tasks.
func (wk *workerRole) snapshot() metrics.Snapshot {
	out := wk.exec.processNumbers()
	for _, uid := range wk.agent.Worker().Jobs() {
		j := wk.agent.Worker().Job(uid)
		if j == nil {
			continue
		}
		namespace, name, _ := strings.Cut(j.Pipeline(), "/")
		out.Pipelines = append(out.Pipelines, metrics.Pipeline{Namespace: namespace, Name: name, User: wk.exec.users.of(uid), Operators: wk.tasksHere(uid)})
	}
	return out
}

// tasksHere are the numbers of a pipeline's tasks in this process.
func (wk *workerRole) tasksHere(uid string) (out []metrics.Operator) {
	now := wk.options.Clock().UnixMicro()
	if j := wk.agent.Worker().Job(uid); j != nil {
		for _, t := range j.Tasks() {
			out = append(out, operatorNumbers(t, now)...)
		}
	}
	return out
}

func operatorNumbers(t *runtime.Task, now int64) []metrics.Operator {
	var out []metrics.Operator
	for i, m := range t.Meters() {
		spec := &t.Stage().Operators[i]
		w, external := m.WatermarkMicros.Load(), registry.Of(spec.Kind).External
		o := metrics.Operator{
			ID: spec.ID, Task: t.ID().Index, First: i == 0, Source: spec.Kind == source.Kind && m.LagKnown.Load(),
			RecordsIn: m.RecordsIn.Load(), RecordsOut: m.RecordsOut.Load(), BytesIn: m.BytesIn.Load(), BytesOut: m.BytesOut.Load(),
			Late: m.LateRecords.Load(), DeadLetters: m.DeadLetters.Load(), Lag: m.LagRecords.Load(),
			WatermarkMicros: w, HasWatermark: w != 0 && w != element.MinTime && w != element.MaxTime,
			StateKeys: m.StateKeys.Load(), StateBytes: m.StateBytes.Load(), Timers: m.Timers.Load(), StateLeft: m.StateLeft.Load(),
			StateDisk: m.StateDisk.Load(), StateHits: m.StateHits.Load(), StateMisses: m.StateMisses.Load(),
			LiveSegments: m.LiveSegments.Load(), CompactionDebt: m.CompactionDebt.Load(), Tables: countPhases(m.Tables()),
			PendingBytes: m.PendingTransactionBytes.Load(), SpilledBytes: m.SpilledBytes.Load(), Sink: spec.Kind == sink.Kind,
			GuestCalls: m.GuestCalls.Load(), GuestSeconds: float64(m.GuestNanos.Load()) / 1e9, GuestMemory: m.GuestBytes.Load(), GuestTraps: m.GuestTraps.Load(),
			Asks: external != registry.NoExternal && external != registry.ExternalTable || registry.Awaits(spec), MessagesWaiting: m.MessagesWaiting.Load(), RequestsInFlight: m.RequestsInFlight.Load(), Quarantined: m.Quarantined.Load(),
			Loops: registry.Of(spec.Kind).Messages == registry.RoutesMessages, LoopBytes: m.LoopBytes.Load(),
		}
		if c := m.Canary.Load(); c != nil {
			o.Codes = new([2]metrics.Code)
			for i := range c.Codes {
				code := &c.Codes[i]
				o.Codes[i] = metrics.Code{Records: code.Records.Load(), DeadLetters: code.DeadLetters.Load(), Seconds: float64(code.Nanos.Load()) / 1e9}
			}
		}
		if since := m.LagSince.Load(); since != 0 {
			o.LagSeconds = max(0, float64(now-since)/1e6)
		}
		if o.First {
			o.Busy, o.Waited = t.Busy().Seconds(), t.Waited().Seconds()
		}
		out = append(out, o)
	}
	return out
}

// countPhases returns the number of tables in each phase, or nil if there are no tables.
func countPhases(tables []operator.TableStatus) map[string]int {
	if len(tables) == 0 {
		return nil
	}
	counts := map[string]int{string(connector.TableSnapshotting): 0, string(connector.TableStreaming): 0, string(connector.TableResyncing): 0, string(connector.TableStale): 0}
	for _, t := range tables {
		counts[string(t.Phase)]++
	}
	return counts
}
