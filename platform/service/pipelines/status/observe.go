package status

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxHistoryMinutes is the length of the history.
const MaxHistoryMinutes = 24 * 60

// Standings returns a summary of each pipeline in a namespace.
func (s *Service) Standings(ctx context.Context, r *weirv1.ListStandingsRequest) (*weirv1.ListStandingsResponse, error) {
	out, state, now := &weirv1.ListStandingsResponse{}, s.Catalog(), s.Options.Clock()
	list := slices.Collect(state.Pipelines(topics.Namespace(r.GetNamespace())))
	for _, p := range list {
		if len(out.Standings) == pipelines.MaxListed {
			return nil, problem.Refuse(catalog.ErrTooLarge, "cannot list pipelines: namespace %s exceeds the listing limit of %d pipelines; use several namespaces", topics.Namespace(r.GetNamespace()), pipelines.MaxListed)
		}
		out.Standings = append(out.Standings, s.standingOf(p, now))
	}
	for i, report := range s.completeness.All(ctx, list) {
		out.Standings[i].Incomplete = report.Results
	}
	return out, nil
}

func (s *Service) standingOf(p *catalog.Pipeline, now time.Time) *weirv1.Standing {
	g := s.history.Glance(p.UID, now)
	out := &weirv1.Standing{
		Name: p.Name, State: string(p.Shown()), Since: pipelines.Timestamp(p.Job.Since), Asleep: p.Job.State == catalog.JobDormant && p.Desired == catalog.DesiredRunning,
		Parallelism: uint32(p.Current.Slots()), DeadLetters: uint64(g.DayDead), Recent: g.Recent,
	}
	if p.Job.State.HasTasks() {
		out.ReadRate, out.WrittenRate, out.LagRecords = g.Read, g.Written, uint64(g.Lag)
	}
	if last := p.Job.Last; last != nil {
		out.LastCheckpoint = pipelines.Timestamp(last.Time)
	}
	if e := pipelines.CurrentError(p); e != nil {
		out.Error, _, _ = strings.Cut(e.Text, "\n")
	}
	switch {
	case p.Job.State == catalog.JobRunning:
		out.Waiting = s.live.trouble(p.UID)
	case p.Desired == catalog.DesiredRunning:
		out.Waiting = s.WaitsFor(p)
	}
	return out
}

// Outage describes the error that keeps restarting a pipeline, or the external system that it cannot reach. It returns an
// empty string if there is neither.
func (s *Service) Outage(p *catalog.Pipeline) string {
	if e := pipelines.CurrentError(p); e != nil && p.Job.State != catalog.JobFailed {
		text, _, _ := strings.Cut(e.Text, "\n")
		return "restarting after an error: " + text
	}
	if p.Job.State != catalog.JobRunning {
		return ""
	}
	return s.live.trouble(p.UID)
}

// trouble describes the external system that a job cannot reach, or returns an empty string.
func (l *live) trouble(uid string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.jobs[uid]
	if h == nil {
		return ""
	}
	for i := range h.tasks {
		for k := range h.tasks[i].Operators {
			o := &h.tasks[i].Operators[k]
			if away := outside(o); away != "" {
				text, _, _ := strings.Cut(o.Problem, "\n")
				return away + ": " + text
			}
		}
	}
	return ""
}

// eventKinds are the API's names of the event kinds.
var eventKinds = map[history.Kind]weirv1.HistoryEvent_Kind{
	history.Revised: weirv1.HistoryEvent_KIND_REVISION, history.Restarted: weirv1.HistoryEvent_KIND_RESTART, history.Failed: weirv1.HistoryEvent_KIND_FAILED,
	history.Resized: weirv1.HistoryEvent_KIND_WIDTH, history.Stopped: weirv1.HistoryEvent_KIND_STOPPED, history.Resumed: weirv1.HistoryEvent_KIND_RESUMED,
	history.Finished: weirv1.HistoryEvent_KIND_FINISHED,
}

// History returns a pipeline's metrics over time, and its events.
func (s *Service) History(_ context.Context, r *weirv1.GetHistoryRequest) (*weirv1.GetHistoryResponse, error) {
	p, err := s.Find("get the history of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	minutes := r.GetMinutes()
	if minutes == 0 {
		minutes = 60
	}
	if minutes > MaxHistoryMinutes {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot get the history of pipeline %s: %d minutes were requested, but the limit is %d; use weir usage for older data", p.Name, minutes, MaxHistoryMinutes)
	}
	now := s.Options.Clock()
	points, step := s.history.Over(p.UID, time.Duration(minutes)*time.Minute, now)
	out := &weirv1.GetHistoryResponse{StepSeconds: uint32(step / time.Second)}
	if len(points) > 0 {
		out.Begin = timestamppb.New(time.Unix(points[0].At, 0))
	}
	span := float32(step.Seconds())
	for i := range points {
		h := &points[i]
		out.Read, out.Written = append(out.Read, h.Read/span), append(out.Written, h.Written/span)
		out.Lag, out.DeadLetters = append(out.Lag, h.Lag), append(out.DeadLetters, h.Dead)
		out.Busy, out.Backpressured = append(out.Busy, min(h.Busy/span, 1)), append(out.Backpressured, min(h.Held/span, 1))
		out.Delay, out.StateBytes, out.Tasks = append(out.Delay, h.Delay), append(out.StateBytes, h.State), append(out.Tasks, h.Tasks)
		out.CheckpointMs = append(out.CheckpointMs, h.Took)
	}
	for _, e := range s.history.Events(p.UID) {
		out.Events = append(out.Events, &weirv1.HistoryEvent{Kind: eventKinds[e.Kind], Time: pipelines.Timestamp(e.At), Text: e.Text, Revision: e.Revision, Attempt: e.Attempt})
	}
	for _, c := range s.history.Checkpoints(p.UID) {
		out.Checkpoints = append(out.Checkpoints, &weirv1.Checkpoint{
			Id: c.ID, Attempt: c.Attempt, Revision: c.Revision, Committed: pipelines.Timestamp(c.At), Published: c.ID <= p.Job.Publish,
			SizeBytes: uint64(max(c.SizeBytes, 0)), TotalBytes: uint64(max(c.TotalBytes, 0)), DurationMs: uint32(c.Took.Milliseconds()),
		})
	}
	g := s.history.Glance(p.UID, now)
	out.DayRead, out.DayWritten, out.DayDeadLetters = uint64(g.DayRead), uint64(g.DayWritten), uint64(g.DayDead)
	return out, nil
}

// ListTasks returns the individual tasks of an operator.
func (s *Service) ListTasks(_ context.Context, r *weirv1.ListTasksRequest) (*weirv1.ListTasksResponse, error) {
	p, err := s.Find("list tasks of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	out := &weirv1.ListTasksResponse{}
	if !p.Job.State.HasTasks() {
		return out, nil
	}
	tasks, state := s.Options.Tasks.Tasks(p.UID, p.Job.Attempt), s.Catalog()
	busy, waited := s.live.rates(p.UID, p.Job.Attempt, take(tasks, s.Options.Clock()))
	for i := range tasks {
		t := &tasks[i]
		for k := range t.Operators {
			m := &t.Operators[k]
			if m.ID != r.GetOperator() {
				continue
			}
			one := &weirv1.TaskStatus{Task: uint32(t.Index), Problem: m.Problem, Numbers: &weirv1.OperatorStatus{Operator: m.ID, Kind: m.Kind, Stage: uint32(t.Stage)}}
			tell(one.Numbers, m)
			one.Numbers.BusyRatio, one.Numbers.BackpressuredRatio = busy[idOf(t)], waited[idOf(t)]
			if w := m.WatermarkMicros; hasWatermark(w) {
				one.Numbers.Watermark = pipelines.Timestamp(w)
			}
			if w, ok := state.Worker(p.Job.Slots.Worker(t.Index)); ok {
				one.Worker = w.ID
			}
			out.Tasks = append(out.Tasks, one)
		}
	}
	slices.SortFunc(out.Tasks, func(a, b *weirv1.TaskStatus) int { return int(a.GetTask()) - int(b.GetTask()) })
	return out, nil
}
