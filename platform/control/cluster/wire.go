package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// assignedPipeline is the JSON form of an assigned pipeline. Older workers ignore the additional field.
type assignedPipeline struct {
	*catalog.Pipeline
	RollbackGraph catalog.Digest `json:"rollback_graph,omitzero"`
}

// WordMessage is a word as it travels.
func WordMessage(w Word) (*weirv1.FollowResponse, error) {
	out := &weirv1.FollowResponse{}
	switch {
	case w.Update != nil:
		u := &weirv1.Assignments{Resync: w.Update.Resync, Gone: w.Update.Gone}
		for _, a := range w.Update.Assigned {
			b, err := json.Marshal(assignedPipeline{a.Pipeline, a.RollbackGraph})
			if err != nil {
				return nil, fmt.Errorf("cannot encode pipeline %s: %w", a.Pipeline.UID, err)
			}
			u.Assigned = append(u.Assigned, &weirv1.Assigned{Pipeline: b, Workers: a.Workers, CatalogLevel: uint32(a.Level),
				TotalMemory: a.Memory.Total, PipelineMemory: a.Memory.Pipeline, QueryMemory: a.Memory.Query,
				GuestShare: uint32(a.Guests.Share), GuestMemory: uint64(a.Guests.MemoryBytes)})
		}
		out.Word = &weirv1.FollowResponse_Assignments{Assignments: u}
	case w.Trigger != nil:
		t := w.Trigger
		out.Word = &weirv1.FollowResponse_Trigger{Trigger: &weirv1.TriggerWord{Uid: t.UID, Attempt: t.Attempt, Id: t.ID, Kind: string(t.Kind)}}
	case w.Abort != nil:
		a := w.Abort
		out.Word = &weirv1.FollowResponse_Abort{Abort: &weirv1.AbortWord{Uid: a.UID, Attempt: a.Attempt, Id: a.ID, Reason: a.Reason}}
	case w.Prepare != nil:
		p := w.Prepare
		m := &weirv1.PrepareWord{Uid: p.UID, Revision: p.Revision, Graph: p.Graph[:], Attempt: p.Attempt, Trial: p.Trial}
		for i := range p.Slots.Len() {
			m.Slots = append(m.Slots, p.Slots.Worker(i))
		}
		if p.From.ID != 0 {
			m.Checkpoint, m.CheckpointAttempt, m.CheckpointManifest = p.From.ID, p.From.Attempt, p.From.Manifest[:]
		}
		out.Word = &weirv1.FollowResponse_Prepare{Prepare: m}
	case w.Again:
		out.Word = &weirv1.FollowResponse_Again{Again: true}
	}
	return out, nil
}

// wordOf reads a word. One that is unknown here is an empty one: a newer leader
// says nothing that an older worker must understand.
func wordOf(m *weirv1.FollowResponse) (Word, error) {
	switch w := m.GetWord().(type) {
	case *weirv1.FollowResponse_Assignments:
		u := &Update{Resync: w.Assignments.GetResync(), Gone: w.Assignments.GetGone()}
		for _, a := range w.Assignments.GetAssigned() {
			p := assignedPipeline{Pipeline: &catalog.Pipeline{}}
			if err := json.Unmarshal(a.GetPipeline(), &p); err != nil {
				return Word{}, fmt.Errorf("cannot read an assigned pipeline: %w", err)
			}
			if a.GetGuestShare() > catalog.MaxGuestShare || a.GetGuestMemory() > math.MaxInt64 {
				return Word{}, fmt.Errorf("a pipeline assigned to this worker has invalid WebAssembly limits (CPU: %d millicores, memory: %d bytes)", a.GetGuestShare(), a.GetGuestMemory())
			}
			u.Assigned = append(u.Assigned, Assigned{Pipeline: p.Pipeline, RollbackGraph: p.RollbackGraph, Workers: a.GetWorkers(), Level: int(a.GetCatalogLevel()),
				Memory: catalog.MemoryLimits{Total: a.GetTotalMemory(), Pipeline: a.GetPipelineMemory(), Query: a.GetQueryMemory()},
				Guests: catalog.GuestLimits{Share: int(a.GetGuestShare()), MemoryBytes: int64(a.GetGuestMemory())}})
		}
		return Word{Update: u}, nil
	case *weirv1.FollowResponse_Trigger:
		t := w.Trigger
		return Word{Trigger: &scheduler.Trigger{UID: t.GetUid(), Attempt: t.GetAttempt(), ID: t.GetId(), Kind: scheduler.CheckpointKind(t.GetKind())}}, nil
	case *weirv1.FollowResponse_Abort:
		a := w.Abort
		return Word{Abort: &scheduler.Abort{UID: a.GetUid(), Attempt: a.GetAttempt(), ID: a.GetId(), Reason: a.GetReason()}}, nil
	case *weirv1.FollowResponse_Prepare:
		p := &scheduler.Prepare{UID: w.Prepare.GetUid(), Revision: w.Prepare.GetRevision(), Attempt: w.Prepare.GetAttempt(), Trial: w.Prepare.GetTrial()}
		for _, epoch := range w.Prepare.GetSlots() {
			if n := len(p.Slots); n > 0 && p.Slots[n-1].Worker == epoch {
				p.Slots[n-1].Count++
			} else {
				p.Slots = append(p.Slots, catalog.Run{Worker: epoch, Count: 1})
			}
		}
		p.From.ID, p.From.Attempt = w.Prepare.GetCheckpoint(), w.Prepare.GetCheckpointAttempt()
		return Word{Prepare: p}, errors.Join(digestInto(&p.Graph, w.Prepare.GetGraph()), digestInto(&p.From.Manifest, w.Prepare.GetCheckpointManifest()))
	case *weirv1.FollowResponse_Again:
		return Word{Again: true}, nil
	}
	return Word{}, nil
}

// reportMessage is a report as it travels.
func reportMessage(r Report) (*weirv1.ReportRequest, error) {
	out := &weirv1.ReportRequest{Epoch: r.Epoch, Numbers: r.Jobs != nil, Sources: sourceMessages(r.Sources), Paused: r.Paused}
	for _, p := range r.Progress {
		out.Progress = append(out.Progress, &weirv1.JobProgress{Uid: p.UID, Attempt: p.Attempt, Count: p.Count, Still: p.Still})
	}
	for _, e := range r.Events {
		m, err := eventMessage(e)
		if err != nil {
			return nil, err
		}
		out.Events = append(out.Events, m)
	}
	for _, m := range r.Measures {
		out.Measures = append(out.Measures, &weirv1.CheckpointMeasure{
			Uid: m.UID, Checkpoint: m.Checkpoint, Align: durationpb.New(m.Align), Freeze: durationpb.New(m.Freeze),
		})
	}
	for _, l := range r.Lines {
		out.Lines = append(out.Lines, &weirv1.WorkerLogLine{
			Pipeline: l.Pipeline, Time: timestamppb.New(l.Time), Level: int32(l.Level), Operator: l.Operator, Task: uint32(l.Task), Text: l.Text,
		})
	}
	for _, j := range r.Jobs {
		out.Jobs = append(out.Jobs, jobMessage(j))
	}
	if v := r.Vitals; v != (procstats.Snapshot{}) {
		out.Vitals = &weirv1.WorkerVitals{Used: v.Used, Processors: uint32(v.Processors), MemoryBytes: uint64(v.MemoryBytes), LimitBytes: uint64(v.LimitBytes)}
	}
	return out, nil
}

func eventMessage(e scheduler.Event) (*weirv1.WorkerEvent, error) {
	switch e := e.(type) {
	case scheduler.TasksReady:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Ready{Ready: true}}, nil
	case scheduler.SourcesEnded:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Ended{Ended: true}}, nil
	case scheduler.OutputPublished:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Published{Published: e.ID}}, nil
	case scheduler.TaskFailed:
		f := &weirv1.TaskFailure{Region: uint32(e.Region), Class: string(e.Class.Base()), Subclass: string(e.Class), Text: e.Text, Own: e.Own, Canary: e.Canary}
		if !e.Evidence.IsZero() {
			f.Evidence = e.Evidence[:]
		}
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Failed{Failed: f}}, nil
	case scheduler.Ack:
		p := &weirv1.CheckpointPart{Id: e.ID, Inline: e.Part.Inline, Object: e.Part.Object, Prepared: e.Part.Prepared, Moved: e.Part.Moved, Same: e.Part.Same}
		p.LastTransaction, p.CostMicros, p.MinIntervalMicros = e.Part.LastTransaction, e.Part.Cost, e.Part.MinInterval
		p.Postpones = e.Part.Postpones
		if !e.Part.Digest.IsZero() {
			p.Digest = e.Part.Digest[:]
		}
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Part{Part: p}}, nil
	case scheduler.CheckpointNeeded:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Needed{Needed: &weirv1.CheckpointNeeded{After: e.After, Urgent: e.Urgent, Awaited: e.Awaited}}}, nil
	case scheduler.Decline:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Decline{Decline: &weirv1.CheckpointDecline{Id: e.ID, Reason: e.Reason}}}, nil
	case scheduler.Holding:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Holding{Holding: &weirv1.CheckpointHolding{Id: e.ID, Tasks: e.Tasks, Handled: e.Handled}}}, nil
	case scheduler.CheckpointHeld:
		return &weirv1.WorkerEvent{Uid: e.UID, Attempt: e.Attempt, Event: &weirv1.WorkerEvent_Held{Held: &weirv1.CheckpointHeld{Id: e.ID, Kind: string(e.Kind), Revision: e.Revision}}}, nil
	case scheduler.Prepared:
		return &weirv1.WorkerEvent{Uid: e.UID, Event: &weirv1.WorkerEvent_Prepared{Prepared: &weirv1.RevisionPrepared{Revision: e.Revision, Done: e.Done, Ready: e.Ready, Reason: e.Reason}}}, nil
	}
	return nil, fmt.Errorf("unexpected worker event %T", e)
}

// ReportOf reads a report. Everything in it is the worker's word: what cannot be
// is refused whole.
func ReportOf(m *weirv1.ReportRequest) (Report, error) {
	r := Report{Epoch: m.GetEpoch(), Sources: sourcesOf(m.GetSources()), Paused: m.GetPaused()}
	for _, p := range m.GetProgress() {
		r.Progress = append(r.Progress, scheduler.Progress{UID: p.GetUid(), Attempt: p.GetAttempt(), Count: p.GetCount(), Still: p.GetStill()})
	}
	for _, e := range m.GetEvents() {
		event, err := eventOf(r.Epoch, e)
		if err != nil {
			return r, err
		}
		if event != nil {
			r.Events = append(r.Events, event)
		}
	}
	for _, c := range m.GetMeasures() {
		r.Measures = append(r.Measures, Measure{UID: c.GetUid(), Checkpoint: c.GetCheckpoint(), Align: c.GetAlign().AsDuration(), Freeze: c.GetFreeze().AsDuration()})
	}
	for _, l := range m.GetLines() {
		r.Lines = append(r.Lines, Line{
			Pipeline: l.GetPipeline(), Time: l.GetTime().AsTime(), Level: slog.Level(l.GetLevel()), Operator: l.GetOperator(), Task: int(l.GetTask()), Text: l.GetText(),
		})
	}
	if m.GetNumbers() {
		r.Jobs = []JobNumbers{}
		for _, j := range m.GetJobs() {
			r.Jobs = append(r.Jobs, jobOf(j))
		}
	}
	if v := m.GetVitals(); v != nil {
		r.Vitals = procstats.Snapshot{Used: v.GetUsed(), Processors: int(v.GetProcessors()), MemoryBytes: int64(v.GetMemoryBytes()), LimitBytes: int64(v.GetLimitBytes())}
	}
	return r, nil
}

// eventOf reads an event; nil for one of a newer worker that is unknown here.
func eventOf(epoch uint64, m *weirv1.WorkerEvent) (scheduler.Event, error) {
	uid, attempt := m.GetUid(), m.GetAttempt()
	switch e := m.GetEvent().(type) {
	case *weirv1.WorkerEvent_Ready:
		return scheduler.TasksReady{Worker: epoch, UID: uid, Attempt: attempt}, nil
	case *weirv1.WorkerEvent_Ended:
		return scheduler.SourcesEnded{Worker: epoch, UID: uid, Attempt: attempt}, nil
	case *weirv1.WorkerEvent_Published:
		return scheduler.OutputPublished{Worker: epoch, UID: uid, Attempt: attempt, ID: e.Published}, nil
	case *weirv1.WorkerEvent_Failed:
		f := e.Failed
		out := scheduler.TaskFailed{Worker: epoch, UID: uid, Attempt: attempt, Region: int(f.GetRegion()), Class: catalog.ErrorClass(f.GetClass()), Text: f.GetText(), Own: f.GetOwn(), Canary: f.GetCanary()}
		switch out.Class {
		case catalog.ErrorUser, catalog.ErrorRetryable, catalog.ErrorBug:
		default:
			return nil, fmt.Errorf("unknown failure class %q", f.GetClass())
		}
		if subclass := catalog.ErrorClass(f.GetSubclass()); subclass.Base() == out.Class {
			out.Class = subclass
		}
		return out, digestInto(&out.Evidence, f.GetEvidence())
	case *weirv1.WorkerEvent_Part:
		p := e.Part
		out := scheduler.Ack{Worker: epoch, UID: uid, Attempt: attempt, ID: p.GetId(), Part: scheduler.Part{Inline: p.GetInline(), Object: p.GetObject(), Prepared: p.GetPrepared(), Moved: p.GetMoved(), Same: p.GetSame()}}
		out.Part.LastTransaction, out.Part.Cost, out.Part.MinInterval = p.GetLastTransaction(), p.GetCostMicros(), p.GetMinIntervalMicros()
		out.Part.Postpones = p.GetPostpones()
		err := digestInto(&out.Part.Digest, p.GetDigest())
		return out, err
	case *weirv1.WorkerEvent_Needed:
		return scheduler.CheckpointNeeded{Worker: epoch, UID: uid, Attempt: attempt, After: e.Needed.GetAfter(), Urgent: e.Needed.GetUrgent(), Awaited: e.Needed.GetAwaited()}, nil
	case *weirv1.WorkerEvent_Decline:
		return scheduler.Decline{Worker: epoch, UID: uid, Attempt: attempt, ID: e.Decline.GetId(), Reason: e.Decline.GetReason()}, nil
	case *weirv1.WorkerEvent_Holding:
		return scheduler.Holding{Worker: epoch, UID: uid, Attempt: attempt, ID: e.Holding.GetId(), Tasks: e.Holding.GetTasks(), Handled: e.Holding.GetHandled()}, nil
	case *weirv1.WorkerEvent_Prepared:
		return scheduler.Prepared{Worker: epoch, UID: uid, Revision: e.Prepared.GetRevision(), Done: e.Prepared.GetDone(), Ready: e.Prepared.GetReady(), Reason: e.Prepared.GetReason()}, nil
	case *weirv1.WorkerEvent_Held:
		return scheduler.CheckpointHeld{Worker: epoch, UID: uid, Attempt: attempt, ID: e.Held.GetId(), Kind: scheduler.CheckpointKind(e.Held.GetKind()), Revision: e.Held.GetRevision()}, nil
	}
	return nil, nil
}

func digestInto(d *catalog.Digest, b []byte) error {
	if len(b) != 0 && len(b) != len(d) {
		return fmt.Errorf("the digest is %d bytes long, expected %d", len(b), len(d))
	}
	copy(d[:], b)
	return nil
}

func jobMessage(j JobNumbers) *weirv1.JobNumbers {
	out := &weirv1.JobNumbers{Uid: j.UID, Attempt: j.Attempt}
	for _, t := range j.Tasks {
		m := &weirv1.TaskNumbers{Stage: uint32(t.Stage), Index: uint32(t.Index), Busy: durationpb.New(t.Busy), Waited: durationpb.New(t.Waited)}
		m.Owes, m.JobMemory, m.JobMemoryLimit = t.Owes, t.JobMemory, t.JobMemoryLimit
		for _, k := range t.Heavy {
			m.Heavy = append(m.Heavy, &weirv1.HeavyKey{Stage: uint32(k.Stage), Key: k.Key, Share: k.Share})
		}
		for _, o := range t.Operators {
			m.Operators = append(m.Operators, &weirv1.OperatorNumbers{
				Id: o.ID, Kind: o.Kind, RecordsIn: o.RecordsIn, RecordsOut: o.RecordsOut, BytesIn: o.BytesIn, BytesOut: o.BytesOut,
				Late: o.Late, DeadLetters: o.DeadLetters, Lag: o.Lag, WatermarkMicros: o.WatermarkMicros,
				StateKeys: o.StateKeys, StateBytes: o.StateBytes, Timers: o.Timers, StateLeft: o.StateLeft, StateDisk: o.StateDisk,
				GuestCalls: o.GuestCalls, GuestTraps: o.GuestTraps, GuestNanos: o.GuestNanos, GuestMemory: o.GuestMemory,
				MessagesWaiting: o.MessagesWaiting, RequestsInFlight: o.RequestsInFlight, Quarantined: o.Quarantined,
				LoopBytes: o.LoopBytes, Problem: o.Problem, ProblemMicros: o.ProblemMicros, ProblemSince: o.ProblemSince,
				GuestHeldNanos: o.GuestHeldNanos, GuestProcessorNanos: o.GuestProcessorNanos, Splits: splitsMessage(o.Splits), Tables: o.Tables,
			})
		}
		for i, o := range t.Operators {
			if o.Codes != nil {
				m.Operators[i].Canary, m.Operators[i].Others = codeMessage(o.Codes.Canary), codeMessage(o.Codes.Others)
			}
		}
		out.Tasks = append(out.Tasks, m)
	}
	return out
}

func jobOf(m *weirv1.JobNumbers) JobNumbers {
	out := JobNumbers{UID: m.GetUid(), Attempt: m.GetAttempt()}
	for _, t := range m.GetTasks() {
		n := TaskNumbers{Stage: int(t.GetStage()), Index: int(t.GetIndex()), Busy: t.GetBusy().AsDuration(), Waited: t.GetWaited().AsDuration()}
		n.Owes, n.JobMemory, n.JobMemoryLimit = t.GetOwes(), t.GetJobMemory(), t.GetJobMemoryLimit()
		for _, k := range t.GetHeavy() {
			n.Heavy = append(n.Heavy, HeavyKey{Stage: int(k.GetStage()), Key: k.GetKey(), Share: k.GetShare()})
		}
		for _, o := range t.GetOperators() {
			n.Operators = append(n.Operators, OperatorNumbers{
				ID: o.GetId(), Kind: o.GetKind(), RecordsIn: o.GetRecordsIn(), RecordsOut: o.GetRecordsOut(), BytesIn: o.GetBytesIn(), BytesOut: o.GetBytesOut(),
				Late: o.GetLate(), DeadLetters: o.GetDeadLetters(), Lag: o.GetLag(), WatermarkMicros: o.GetWatermarkMicros(),
				StateKeys: o.GetStateKeys(), StateBytes: o.GetStateBytes(), Timers: o.GetTimers(), StateLeft: o.GetStateLeft(), StateDisk: o.GetStateDisk(),
				GuestCalls: o.GetGuestCalls(), GuestTraps: o.GetGuestTraps(), GuestNanos: o.GetGuestNanos(), GuestMemory: o.GetGuestMemory(),
				MessagesWaiting: o.GetMessagesWaiting(), RequestsInFlight: o.GetRequestsInFlight(), Quarantined: o.GetQuarantined(),
				LoopBytes: o.GetLoopBytes(), Problem: o.GetProblem(), ProblemMicros: o.GetProblemMicros(), ProblemSince: o.GetProblemSince(),
				GuestHeldNanos: o.GetGuestHeldNanos(), GuestProcessorNanos: o.GetGuestProcessorNanos(), Splits: splitsOf(o.GetSplits()), Codes: codesOf(o), Tables: o.GetTables(),
			})
		}
		out.Tasks = append(out.Tasks, n)
	}
	return out
}

func codeMessage(c Code) *weirv1.CodeNumbers {
	return &weirv1.CodeNumbers{Records: c.Records, DeadLetters: c.DeadLetters, Nanos: c.Nanos}
}

func codesOf(m *weirv1.OperatorNumbers) *Codes {
	if m.GetCanary() == nil || m.GetOthers() == nil {
		return nil
	}
	of := func(c *weirv1.CodeNumbers) Code {
		return Code{Records: c.GetRecords(), DeadLetters: c.GetDeadLetters(), Nanos: c.GetNanos()}
	}
	return &Codes{Canary: of(m.GetCanary()), Others: of(m.GetOthers())}
}

func splitsMessage(s *Splits) *weirv1.SplitNumbers {
	if s == nil {
		return nil
	}
	return &weirv1.SplitNumbers{
		Reads: uint32(s.Reads), Slow: s.Slow, SlowAt: s.SlowAt, Ahead: s.Ahead, Drained: s.Drained, Behind: s.Behind, BehindLag: s.BehindLag,
		Idle: s.Idle, Blocking: s.Blocking,
	}
}

func splitsOf(m *weirv1.SplitNumbers) *Splits {
	if m == nil {
		return nil
	}
	return &Splits{
		Reads: int(m.GetReads()), Slow: m.GetSlow(), SlowAt: m.GetSlowAt(), Ahead: m.GetAhead(), Drained: m.GetDrained(), Behind: m.GetBehind(), BehindLag: m.GetBehindLag(),
		Idle: m.GetIdle(), Blocking: m.GetBlocking(),
	}
}
