package status

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// whyBack returns the reason why a revision was rolled back.
func whyBack(r *catalog.PastRevision) string {
	if r.Revision.Canary != 0 {
		return "its new code failed"
	}
	return "it failed before its first checkpoint"
}

// watchEvery is the interval at which a watcher receives metrics, and the minimum interval between changes.
const watchEvery = time.Second

// Get returns the status of a pipeline and its applied file.
func (s *Service) Get(ctx context.Context, r *weirv1.GetPipelineRequest) (*weirv1.GetPipelineResponse, error) {
	p, err := s.Find("get", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	out := &weirv1.GetPipelineResponse{Status: s.status(ctx, p)}
	ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
	defer cancel()
	file, err := s.ReadObject(ctx, objects.File(p.Current.Spec), p.Current.Spec)
	g, failed := s.sharedGraph(ctx, p)
	if err = errors.Join(err, failed); err != nil { // users look at the status especially during failures
		out.Status.Warnings = append(out.Status.Warnings, "cannot read the pipeline file and job graph: "+firstLine(err)+"; run weir doctor to check the storage")
		return out, nil
	}
	out.File, out.Graph = string(migrate.TextOf(g, file)), pipelines.Operators(g)
	return out, nil
}

// Watch sends the status immediately and after each change, and periodically while the job has tasks, at most once per
// second. It returns when ctx is canceled or the pipeline is deleted.
func (s *Service) Watch(ctx context.Context, r *weirv1.WatchPipelineRequest, send func(*weirv1.WatchPipelineResponse) error) error {
	p, err := s.Find("watch", r.GetNamespace(), r.GetName())
	if err != nil {
		return err
	}
	uid, name := p.UID, p.Name
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	moves := make(chan struct{}, 1)
	watching := make(chan struct{})
	seen := s.Catalog().Revision // before the first status is read, so that no change falls between
	go func() {
		defer close(watching)
		for u := range s.Options.Node.Watch(ctx, seen) {
			if concerns(u, uid) {
				select {
				case moves <- struct{}{}:
				default: // a pending notification covers this change too
				}
			}
		}
	}()
	defer func() { cancel(); <-watching }()
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	var reported *completeness.Report
	for moved := true; ; {
		p, ok := s.Catalog().Pipeline(uid)
		if !ok {
			return problem.Refuse(catalog.ErrNotFound, "cannot watch pipeline %s: the pipeline was deleted", name)
		}
		// An acknowledgement changes the status, but not the catalog.
		if report := s.completeness.Of(ctx, p); moved || p.Job.State.HasTasks() || report != reported && len(report.Results)+len(reported.Results) > 0 {
			reported = report
			if err := send(&weirv1.WatchPipelineResponse{Status: s.status(ctx, p)}); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		select {
		case <-moves:
			moved = true
		default:
			moved = false
		}
	}
}

func concerns(u raftmeta.Update, uid string) bool {
	if u.Resync {
		return true
	}
	for _, c := range u.Changes {
		if c.Kind == catalog.KindPipeline && c.Key == uid {
			return true
		}
	}
	return false
}

// failure returns a job's error with its full message, or nil if the catalog already contains all of it.
func (s *Service) failure(ctx context.Context, e *catalog.JobError) *catalog.JobError {
	if e == nil || e.Evidence.IsZero() {
		return nil
	}
	text, err := s.ReadObject(ctx, objects.Failure(e.Evidence), e.Evidence)
	if err != nil {
		return nil // a truncated message is better than no status
	}
	whole := *e
	whole.Text = string(text)
	return &whole
}

// FailureText returns the full stored message of a failure.
func (s *Service) FailureText(ctx context.Context, e *catalog.JobError) string {
	if whole := s.failure(ctx, e); whole != nil {
		e = whole
	}
	return e.Text
}

// status combines the information from the catalog, the leader and the workers.
func (s *Service) status(ctx context.Context, p *catalog.Pipeline) *weirv1.PipelineStatus {
	ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
	defer cancel()
	out := &weirv1.PipelineStatus{Pipeline: s.Describe(s.Catalog(), p), Warnings: s.Options.Warnings(p)}
	s.DescribeSleep(ctx, p, out.Pipeline)
	if e := s.failure(ctx, pipelines.CurrentError(p)); e != nil {
		out.Pipeline.Error, out.Pipeline.ErrorHint = e.Text, pipelines.ErrorHint(p, e)
	}
	if last := p.Job.Last; last != nil {
		out.LastCheckpoint = s.checkpoint(ctx, p, *last)
	}
	if out.CheckpointProblem = stopProblem(&p.Job); out.CheckpointProblem == "" {
		out.CheckpointProblem = s.CheckpointProblem(p)
	}
	if why := s.WaitsFor(p); why != "" {
		out.Warnings = append(out.Warnings, "waiting to start: "+why)
	}
	if p.Succeeds != nil {
		out.Warnings = append(out.Warnings, s.backfill.Progress(p))
	}
	if next, ok := s.Catalog().Successor(p); ok && next.Job.State == catalog.JobFailed {
		out.Warnings = append(out.Warnings, s.backfill.Progress(next))
	}
	if failed, ok := s.Catalog().TakenBack(p); ok {
		out.Warnings = append(out.Warnings, fmt.Sprintf("revision %d was rolled back %s because %s, and the previous revision is running again: %s; fix the cause, then run weir "+
			"pipeline apply FILE",
			failed.Number(), time.UnixMicro(failed.Failed.At).UTC().Format(time.RFC3339), whyBack(failed), s.FailureText(ctx, failed.Failed)))
	}
	if u, err := s.UsesOf(ctx, p); err == nil {
		for _, w := range s.RetentionWarnings(s.Catalog(), u.Reads, time.Duration(p.Current.IntervalMs)*time.Millisecond) {
			out.Warnings = append(out.Warnings, w.Message+"; "+w.Hint)
		}
		if u.Faults != nil && p.Job.State != catalog.JobFailed { // otherwise it is the error
			out.Warnings = append(out.Warnings, u.Faults.Error()+"; "+migrate.FaultHint(p.Name))
		}
	}
	if n := s.deadletters.LettersDropped(ctx, p); n > 0 {
		out.Warnings = append(out.Warnings, fmt.Sprintf("%d dead-letter messages were dropped by the retention limits of their topic before they were viewed: weir deadletter "+
			"list %s shows the remaining ones and clears this warning; weir topic set raises the limits", n, p.Name))
	}
	s.numbers(ctx, p, out)
	out.Tables, out.PublishedCheckpoint = s.Tables(ctx, p), p.Job.Publish
	out.Warnings = append(out.Warnings, staleWarnings(p.Name, out.Tables)...)
	s.addIncomplete(ctx, p, out)
	s.addStalledLag(ctx, p, out)
	if ctx.Err() != nil {
		out.Warnings = append(out.Warnings, fmt.Sprintf("sizes, lag and operator names may be missing, because the object store or NATS did not answer within %s; run weir doctor", pipelines.DetailTimeout))
	}
	return out
}

// outside describes what an operator cannot do while an external system is unavailable, or returns an empty string.
func outside(m *cluster.OperatorNumbers) string {
	if m.Problem == "" || m.ProblemSince == 0 {
		return ""
	}
	switch m.Kind {
	case sink.Kind:
		return "sink " + m.ID + " cannot write"
	case source.Kind:
		return "source " + m.ID + " cannot read"
	}
	if registry.Of(m.Kind).External == registry.ExternalTable {
		return m.ID + " cannot perform lookups"
	}
	return ""
}

// WaitsFor returns the resource that a pipeline is waiting for, such as slots, or an empty string.
func (s *Service) WaitsFor(p *catalog.Pipeline) string {
	status, _ := s.Options.Jobs.Status(p.UID)
	return status.Waiting
}

// CheckpointProblem returns the reason why checkpoints do not complete, or an empty string.
func (s *Service) CheckpointProblem(p *catalog.Pipeline) string {
	if stuck := s.Options.Stuck(p.UID); stuck != "" {
		return stuck
	}
	status, ok := s.Options.Jobs.Status(p.UID)
	if !ok || status.Checkpoint == 0 || status.HeldBy == "" {
		return ""
	}
	took := time.Duration(s.Now()-status.Began) * time.Microsecond
	if took < slowCheckpoint {
		return ""
	}
	return fmt.Sprintf("checkpoint %d has been running for %s and is waiting for %s", status.Checkpoint, took.Round(time.Second), status.HeldBy)
}

// slowCheckpoint is the duration after which a checkpoint in progress is reported.
const slowCheckpoint = 5 * time.Second

// numbers sums the metrics of the job's tasks.
func (s *Service) numbers(ctx context.Context, p *catalog.Pipeline, out *weirv1.PipelineStatus) {
	s.sampleFinal(p)
	counted, tasks := s.live.before(p)
	if p.Job.State.HasTasks() {
		tasks = s.Options.Tasks.Tasks(p.UID, p.Job.Attempt)
	}
	now := take(tasks, s.Options.Clock())
	busy, waited := s.live.rates(p.UID, p.Job.Attempt, now)
	byID := map[string]*weirv1.OperatorStatus{}
	watermarks := map[string]int64{}
	for i := range tasks {
		t := &tasks[i]
		for k := range t.Operators {
			m := &t.Operators[k]
			o := byID[m.ID]
			if o == nil {
				o = &weirv1.OperatorStatus{Operator: m.ID, Kind: m.Kind, Stage: uint32(t.Stage)}
				if c, ok := counted[m.ID]; ok {
					o.RecordsIn, o.RecordsOut, o.BytesIn, o.BytesOut, o.LateRecords, o.DeadLetters = c.recordsIn, c.recordsOut, c.bytesIn, c.bytesOut, c.late, c.deadLetters
					if m.Codes != nil { // the counts of a finished canary are not reported
						o.Canary, o.Others = c.canary, c.others
					}
				}
				byID[m.ID] = o
				out.Operators = append(out.Operators, o)
			}
			tell(o, m)
			// Operators of a stage share their task, and so its time.
			o.BusyRatio += busy[idOf(t)]
			o.BackpressuredRatio += waited[idOf(t)]
			if w := m.WatermarkMicros; hasWatermark(w) {
				if before, ok := watermarks[m.ID]; !ok || w < before {
					watermarks[m.ID] = w
				}
			}
			waits(m, out)
			if away := outside(m); away != "" && p.Job.State.HasTasks() {
				// The tasks of an operator usually report the same problem.
				if !slices.ContainsFunc(out.Warnings, func(w string) bool { return strings.HasPrefix(w, away+" since ") && strings.HasSuffix(w, m.Problem) }) {
					out.Warnings = append(out.Warnings, fmt.Sprintf("%s since %s, and is retrying: %s", away, time.UnixMicro(m.ProblemSince).UTC().Format(time.RFC3339), m.Problem))
				}
			} else if away == "" && (m.Kind == source.Kind || m.Kind == sink.Kind) && m.Problem != "" {
				out.Warnings = append(out.Warnings, fmt.Sprintf("%s %s, %s: %s", m.Kind, m.ID, time.UnixMicro(m.ProblemMicros).UTC().Format(time.RFC3339), m.Problem))
			}
		}
	}
	if f := out.Functions; f.GetQuarantined() > 0 {
		out.Warnings = append(out.Warnings, fmt.Sprintf("calls to %d functions are failing, and their messages are on hold; see weir function quarantine list. Latest error: %s", f.Quarantined, f.Problem))
	}
	for _, o := range out.Operators {
		o.BusyRatio /= float64(o.Tasks)
		o.BackpressuredRatio /= float64(o.Tasks)
		if w, ok := watermarks[o.Operator]; ok {
			o.Watermark = timestamppb.New(time.UnixMicro(w))
		}
		if registry.Of(o.Kind).Messages == registry.ParksMessages && o.StateKeys > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("messages to %d addresses are on hold because the pipeline does not define their function type; the "+
				"messages will be delivered when a revision adds that type. To see the messages, run: weir state dump %s %s", o.StateKeys, p.Name, o.Operator))
		}
		switch {
		case o.Kind == source.Kind:
			out.RecordsIn += o.RecordsOut
			out.LagRecords += o.LagRecords
		case o.Kind == sink.Kind && !planner.IsDeadLetters(o.Operator):
			out.RecordsOut += o.RecordsIn
		}
	}
	if p.Job.State.HasTasks() {
		addMemory(out, tasks)
	}
	s.addLabels(ctx, p, out)
	out.Warnings = append(out.Warnings, idleWarnings(tasks)...)
}

// tell adds the counters and gauges of one more task to an operator's status.
func tell(o *weirv1.OperatorStatus, m *cluster.OperatorNumbers) {
	o.Tasks++
	o.RecordsIn += m.RecordsIn
	o.RecordsOut += m.RecordsOut
	o.BytesIn += m.BytesIn
	o.BytesOut += m.BytesOut
	o.LateRecords += m.Late
	o.DeadLetters += m.DeadLetters
	o.LagRecords += m.Lag
	o.StateKeys += uint64(max(m.StateKeys, 0))
	o.StateBytes += uint64(max(m.StateBytes, 0))
	o.StateLeftBytes += uint64(max(m.StateLeft, 0))
	o.Timers += uint64(max(m.Timers, 0))
	if c := m.Codes; c != nil {
		o.Canary, o.Others = with(o.GetCanary(), c.Canary), with(o.GetOthers(), c.Others)
	}
}

func with(sum *weirv1.CodeNumbers, c cluster.Code) *weirv1.CodeNumbers {
	return &weirv1.CodeNumbers{Records: sum.GetRecords() + c.Records, DeadLetters: sum.GetDeadLetters() + c.DeadLetters, Nanos: sum.GetNanos() + c.Nanos}
}

// waits adds the pending work that an operator of stateful functions reports.
func waits(m *cluster.OperatorNumbers, out *weirv1.PipelineStatus) {
	role := registry.Of(m.Kind).Messages
	if role == registry.RoutesMessages && out.Functions == nil {
		out.Functions = &weirv1.FunctionsStatus{}
	}
	f := out.Functions
	if f == nil || m.Kind == sink.Kind { // dispatch is the first of its stage
		return
	}
	f.LoopBytes += uint64(max(m.LoopBytes, 0))
	f.MessagesWaiting += uint64(max(m.MessagesWaiting, 0))
	f.RequestsInFlight += uint64(max(m.RequestsInFlight, 0))
	f.Quarantined += uint64(max(m.Quarantined, 0))
	switch role {
	case registry.DeliversMessages:
		f.Delayed += uint64(max(m.Timers, 0))
	case registry.ParksMessages:
		f.Parked += uint64(max(m.StateKeys, 0))
	}
	if m.Problem != "" && (f.ProblemTime == nil || f.ProblemTime.AsTime().UnixMicro() < m.ProblemMicros) {
		f.Problem, f.ProblemTime = m.Problem, timestamppb.New(time.UnixMicro(m.ProblemMicros))
	}
}

// checkpoint describes a committed checkpoint, using the catalog, the leader and the manifest.
func (s *Service) checkpoint(ctx context.Context, p *catalog.Pipeline, cp catalog.Checkpoint) *weirv1.Checkpoint {
	name := s.Options.ManifestName(p.UID, cp)
	out := &weirv1.Checkpoint{
		Id: cp.ID, Attempt: cp.Attempt, Revision: p.Current.Shown(cp.Revision), Committed: pipelines.Timestamp(cp.Time), Published: cp.ID <= p.Job.Publish, Manifest: name,
	}
	if r, ok := s.Options.Report(p.UID); ok && r.ID == cp.ID {
		out.SizeBytes, out.TotalBytes, out.DurationMs = uint64(max(r.SizeBytes, 0)), uint64(max(r.TotalBytes, 0)), uint32(r.Took.Milliseconds())
		return out
	}
	// The leader that took the checkpoint is gone, but the manifest still lists its files.
	if m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, name, snapshot.Digest(cp.Manifest)); err == nil {
		out.TotalBytes = uint64(max(s.Options.TotalBytes(m), 0))
	}
	return out
}

// Checkpoints lists the retained checkpoints, newest first.
func (s *Service) Checkpoints(ctx context.Context, r *weirv1.ListCheckpointsRequest) (*weirv1.ListCheckpointsResponse, error) {
	p, err := s.Find("list checkpoints of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
	defer cancel()
	out := &weirv1.ListCheckpointsResponse{}
	if p.Job.Last == nil {
		return out, nil
	}
	for _, cp := range p.Job.Checkpoints() {
		out.Checkpoints = append(out.Checkpoints, s.checkpoint(ctx, p, cp))
	}
	return out, nil
}
