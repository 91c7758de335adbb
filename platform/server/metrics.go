package server

import (
	"context"
	"maps"
	"runtime"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	tasks "github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// lettersLimit bounds the questions for dropped dead letters of one scrape.
const lettersLimit = 2 * time.Second

// snapshot gathers the numbers of all pipelines, and of the tasks that run in
// this process; those of others are on their own pages.
func (s *process) snapshot() metrics.Snapshot {
	if s.node == nil {
		return s.workerSnapshot()
	}
	out, leads := s.processNumbers(), s.node.Leads()
	ctx, cancel := context.WithTimeout(context.Background(), lettersLimit)
	defer cancel()
	out.Catalog = &metrics.Catalog{Entries: s.node.Applied(), Changes: s.node.View().Revision, Members: s.members()}
	if s.nats != nil {
		out.Log = &metrics.Log{UnsyncedSeconds: s.nats.Unsynced().Seconds(), Refuses: s.nats.Trouble() != ""}
	}
	if s.functions != nil {
		n := s.functions.Numbers()
		out.Functions = &metrics.Functions{Sent: n.Sent, Calls: n.Calls, Answers: n.Answers, Timeouts: n.Timeouts, Waiting: n.Waiting}
	}
	counting, stopCounting := context.WithTimeout(ctx, lettersLimit/2)
	defer stopCounting()
	var incomplete map[string][]metrics.IncompleteResult
	if leads {
		out.Cluster, incomplete = s.clusterNumbers(), s.incompleteMetrics(ctx)
	}
	for p := range s.node.View().Pipelines("") {
		if !leads {
			if here, user := s.tasksHere(p.UID), s.users.of(p.UID); len(here)+len(user) > 0 {
				out.Pipelines = append(out.Pipelines, metrics.Pipeline{Namespace: p.Namespace, Name: p.Name, User: user, Operators: here})
			}
			continue
		}
		m := metrics.Pipeline{
			Namespace: p.Namespace, Name: p.Name, State: string(p.Shown()), Asleep: p.Job.State == catalog.JobDormant, Restarts: p.Job.Restarts, User: s.users.of(p.UID),
		}
		m.RetainedWAL, m.Incomplete = s.walOf(p.UID), incomplete[p.UID]
		t := s.controller.Tally(p.UID)
		m.Checkpoint = metrics.Checkpoint{Stuck: s.stuckText(p.UID) != "", Committed: t.Committed, Failed: t.Failed, Seconds: t.Seconds, Within: map[float64]uint64{}}
		for i, most := range controller.TallyBounds {
			m.Checkpoint.Within[most] = t.Within[i]
		}
		if last := p.Job.Last; last != nil {
			m.Checkpoint = s.checkpointNumbers(p.UID, last, m.Checkpoint)
		}
		m.Operators, m.LettersDropped = s.tasksHere(p.UID), s.pipelines.DeadLetters.LettersDropped(ctx, p)
		census := s.census.Of(counting, p)
		m.SuspendedWorkflows, m.PausedWorkflows = census.Suspended, census.Paused
		out.Pipelines = append(out.Pipelines, m)
	}
	return out
}

// processNumbers are those that every process has.
func (s *process) processNumbers() metrics.Snapshot {
	out := metrics.Snapshot{Memory: s.memoryNumbers(), Images: s.imageNumbers(), Blobs: s.blobNumbers(), Build: metrics.Build{Version: s.options.Version, Revision: s.options.Revision, Go: runtime.Version()}}
	if s.tls != nil {
		out.CertificateEnds = s.tls.State().Expires.Unix()
	}
	return out
}

// clusterNumbers are what only the controller that leads knows.
func (s *process) clusterNumbers() *metrics.Cluster {
	view, out := s.node.View(), &metrics.Cluster{Lost: len(s.controller.Lost())}
	taken := map[uint64]int{}
	for p := range view.Pipelines("") {
		for _, epoch := range p.Job.Slots.Workers() {
			taken[epoch] += len(p.Job.Slots.Of(epoch))
		}
	}
	for w := range view.Workers() {
		out.Workers++
		out.Slots += w.Slots
		if !w.Draining {
			out.Free += max(0, w.Slots-taken[w.Epoch])
		}
	}
	now := s.options.Clock().UnixMicro()
	for t := range view.Tokens() {
		if ends := t.Expires / 1e6; t.Role == catalog.RoleWorker && ends != 0 && t.Live(now) && (out.TokenEnds == 0 || ends < out.TokenEnds) {
			out.TokenEnds = ends
		}
	}
	for n := range view.Namespaces() {
		out.Namespaces = append(out.Namespaces, metrics.Namespace{Name: n.Name, Used: quotas(view.Used(n.Name), true), Limit: quotas(n.Limits, false)})
	}
	return out
}

// quotas names limits as weir namespace limit does. Of limits, 0 is none.
func quotas(l catalog.Limits, zeros bool) map[string]float64 {
	out := map[string]float64{"slots": float64(l.Slots), "pipelines": float64(l.Pipelines), "modules": float64(l.Modules), "module_bytes": float64(l.ModuleBytes)}
	if !zeros {
		maps.DeleteFunc(out, func(_ string, v float64) bool { return v == 0 })
	}
	return out
}

// workerSnapshot is that of a process which knows only its own tasks.
func (s *process) workerSnapshot() metrics.Snapshot {
	out := s.processNumbers()
	if s.agent == nil {
		return out
	}
	for _, uid := range s.agent.Worker().Jobs() {
		j := s.agent.Worker().Job(uid)
		if j == nil {
			continue
		}
		namespace, name, _ := strings.Cut(j.Pipeline(), "/")
		out.Pipelines = append(out.Pipelines, metrics.Pipeline{Namespace: namespace, Name: name, User: s.users.of(uid), Operators: s.tasksHere(uid)})
	}
	return out
}

// imageNumbers are those of the warm images in this process.
func (s *process) imageNumbers() metrics.Images {
	if s.wasm == nil {
		return metrics.Images{}
	}
	n := s.wasm.Images()
	return metrics.Images{Taken: n.Taken, Used: n.Used, Bytes: n.Bytes}
}

// tasksHere are the numbers of a pipeline's tasks in this process.
func (s *process) tasksHere(uid string) (out []metrics.Operator) {
	if s.agent == nil {
		return nil
	}
	now := s.options.Clock().UnixMicro()
	if j := s.agent.Worker().Job(uid); j != nil {
		for _, t := range j.Tasks() {
			out = append(out, operatorNumbers(t, now)...)
		}
	}
	return out
}

func (s *process) checkpointNumbers(uid string, last *catalog.Checkpoint, c metrics.Checkpoint) metrics.Checkpoint {
	c.ID, c.CommittedMicros = last.ID, last.Time
	if r, ok := s.controller.Report(uid); ok && r.ID == last.ID {
		c.DurationSeconds = r.Took.Seconds()
		c.SizeBytes, c.TotalBytes = r.SizeBytes, r.TotalBytes
		c.AlignSeconds, c.StopForSeconds = r.Align.Seconds(), r.Freeze.Seconds()
	}
	return c
}

func operatorNumbers(t *tasks.Task, now int64) []metrics.Operator {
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
