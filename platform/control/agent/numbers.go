package agent

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/scheduler"
)

// Numbers are the meters of everything that runs here.
func (a *Agent) Numbers() []cluster.JobNumbers {
	out := []cluster.JobNumbers{}
	for _, uid := range a.worker.Jobs() {
		j := a.worker.Job(uid)
		if j == nil {
			continue
		}
		a.tellOwing(uid, j)
		a.tellUploading(uid, j)
		out = append(out, cluster.JobNumbers{UID: uid, Attempt: j.Attempt(), Tasks: a.Tasks(uid, j.Attempt())})
	}
	return append(out, a.finalNumbers()...)
}

// maxOwing is how many tasks are named for which a checkpoint waits.
const maxOwing = 4

// tellOwing names the tasks for which a checkpoint waits that was under way already when the
// meters were read last.
func (a *Agent) tellOwing(uid string, j *worker.Job) {
	id, tasks := j.Owing()
	before := uint64(0)
	if !a.update(uid, j.Attempt(), func(known *job) { before, known.owed = known.owed, id }) || id == 0 || id != before {
		return
	}
	var names []string
	handled := j.RestoreReads() // a timeout would restart the restore
	for _, t := range tasks {
		for _, m := range t.Meters() {
			handled += m.RecordsIn.Load() + m.RecordsOut.Load() + m.GuestCalls.Load() + m.CommittedTransactions.Load() + m.PublishSteps.Load() + m.StateIO.Load()
		}
	}
	for _, t := range tasks[:min(len(tasks), maxOwing)] {
		names = append(names, fmt.Sprintf("task %d of %s", t.ID().Index, t.Stage().Name))
	}
	if more := len(tasks) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	a.leader.Tell(scheduler.Holding{Worker: a.leader.Epoch(), UID: uid, Attempt: j.Attempt(), ID: id, Tasks: names, Handled: handled})
}

// tellUploading reports the progress of a checkpoint's upload, so that a large one does not time out.
func (a *Agent) tellUploading(uid string, j *worker.Job) {
	if id, bytes := j.Uploading(); bytes > 0 && a.StuckText(uid) == "" {
		upload := fmt.Sprintf("the upload by worker %s (%d MiB so far)", a.options.WorkerID, bytes>>20)
		a.leader.Tell(scheduler.Holding{Worker: a.leader.Epoch(), UID: uid, Attempt: j.Attempt(), ID: id, Tasks: []string{upload}, Handled: bytes})
	}
}

// Tasks are the meters of an attempt's tasks here.
func (a *Agent) Tasks(uid string, attempt uint64) []cluster.TaskNumbers {
	j := a.worker.Job(uid)
	if j == nil || j.Attempt() != attempt {
		return a.finalTasks(uid, attempt)
	}
	tasks := j.Tasks()
	out := make([]cluster.TaskNumbers, 0, len(tasks))
	checkpoint, owing := j.Owing()
	for _, t := range tasks {
		n := numbersOf(t)
		if slices.Contains(owing, t) {
			n.Owes = checkpoint
		}
		if len(out) == 0 {
			usage := j.Memory()
			n.JobMemory, n.JobMemoryLimit = usage.Used, usage.Limit
		}
		out = append(out, n)
	}
	return out
}

func numbersOf(t *runtime.Task) cluster.TaskNumbers {
	n := cluster.TaskNumbers{Stage: int(t.ID().Stage), Index: t.ID().Index, Busy: t.Busy(), Waited: t.Waited()}
	for _, k := range t.HeavyKeys() {
		n.Heavy = append(n.Heavy, cluster.HeavyKey{Stage: int(k.Stage), Key: k.Key, Share: k.Share})
	}
	meters := t.Meters()
	n.Operators = slices.Grow(n.Operators, len(meters))
	for i, m := range meters {
		spec := &t.Stage().Operators[i]
		problem := m.Newest()
		n.Operators = append(n.Operators, cluster.OperatorNumbers{
			ID: spec.ID, Kind: spec.Public().Kind, Tables: tablesOf(m),
			RecordsIn: m.RecordsIn.Load(), RecordsOut: m.RecordsOut.Load(), BytesIn: m.BytesIn.Load(), BytesOut: m.BytesOut.Load(),
			Late: m.LateRecords.Load(), DeadLetters: m.DeadLetters.Load(), Lag: m.LagRecords.Load(), WatermarkMicros: m.WatermarkMicros.Load(),
			StateKeys: m.StateKeys.Load(), StateBytes: m.StateBytes.Load(), Timers: m.Timers.Load(), StateLeft: m.StateLeft.Load(), StateDisk: m.StateDisk.Load(),
			GuestCalls: m.GuestCalls.Load(), GuestTraps: m.GuestTraps.Load(), GuestNanos: m.GuestNanos.Load(), GuestMemory: m.GuestBytes.Load(),
			MessagesWaiting: m.MessagesWaiting.Load(), RequestsInFlight: m.RequestsInFlight.Load(), Quarantined: m.Quarantined.Load(),
			LoopBytes: m.LoopBytes.Load(), Problem: problem.Text, ProblemMicros: problem.Micros, ProblemSince: problem.Since,
			GuestHeldNanos: uint64(m.GuestHeld.Total()), GuestProcessorNanos: m.GuestProcessorNanos.Load(), Splits: (*cluster.Splits)(m.Splits.Load()), Codes: codesOf(m.Canary.Load()),
		})
	}
	return n
}

func codesOf(m *operator.CanaryMeter) *cluster.Codes {
	if m == nil {
		return nil
	}
	of := func(c *operator.CodeMeter) cluster.Code {
		return cluster.Code{Records: c.Records.Load(), DeadLetters: c.DeadLetters.Load(), Nanos: c.Nanos.Load()}
	}
	return &cluster.Codes{Canary: of(&m.Codes[0]), Others: of(&m.Codes[1])}
}
