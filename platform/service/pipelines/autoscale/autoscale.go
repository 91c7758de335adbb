package autoscale

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines/status"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// A pipeline whose file sets a minimum and a maximum parallelism is autoscaled. The leader measures the load, and
// scheduler.Autoscaler decides. The change is a catalog entry like that of a rescale, so it survives a leader change or a
// crash.

const (
	lacksFor    = 5 * time.Second // how long a pipeline waits for slots before it settles for fewer
	refusedRest = time.Minute     // the delay after a rejected change
)

// followed is the leader's state for an autoscaled pipeline.
type followed struct {
	follower scheduler.Autoscaler
	digest   catalog.Digest // of the graph
	graph    *jobgraph.Graph
	rests    time.Time // no change is attempted before this time
}

// loads holds the autoscaled pipelines. The list is rebuilt when the catalog changes.
type loads struct {
	revision uint64
	relevant catalog.Selection
	list     []*catalog.Pipeline
	known    map[string]*followed // by uid
	free     int                  // slots
	others   []*catalog.Pipeline  // pipelines that may be waiting for slots
}

func (l *loads) update(state *catalog.State, patience scheduler.ScaleDelays) {
	if state.Revision == l.revision {
		return
	}
	next := loads{revision: state.Revision, relevant: l.relevant, known: map[string]*followed{}}
	for p := range next.relevant.Update(state, func(p *catalog.Pipeline) bool { return p.Current.Load != nil || p.Job.State != catalog.JobDormant }) {
		load, job := p.Current.Load, p.Job.State
		switch {
		case p.Desired != catalog.DesiredRunning || job == catalog.JobFailed || job == catalog.JobFinished:
		case p.Succeeds != nil && !p.Succeeds.Graph.IsZero(): // it still runs a staging graph
		case load == nil && !job.HasTasks():
			next.others = append(next.others, p)
		case load == nil:
		case job == catalog.JobDormant && load.Width == load.Least:
			if f := l.known[p.UID]; f != nil { // the scale-down may have been a mistake
				next.known[p.UID] = f
			}
		default:
			f := l.known[p.UID]
			if f == nil {
				f = &followed{follower: scheduler.Autoscaler{ScaleDelays: patience}}
			}
			next.list, next.known[p.UID] = append(next.list, p), f
		}
	}
	if len(next.list) > 0 {
		next.free = scheduler.Free(state)
	}
	*l = next
}

// Run autoscales pipelines while this node is the leader, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	patience, began := s.Options.Patience, time.Now()
	tick := time.NewTicker(min(time.Duration(patience.Window)*time.Microsecond/3, status.SampleInterval))
	defer tick.Stop()
	l := loads{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !s.Options.Node.Leads() {
			l = loads{}
			continue
		}
		state := s.Catalog()
		l.update(state, patience)
		free := l.free
		if len(l.list) > 0 && slices.ContainsFunc(l.others, func(p *catalog.Pipeline) bool { return s.status.WaitsFor(p) != "" }) {
			free = 0
		}
		for _, p := range l.list {
			f, width := l.known[p.UID], p.Current.Load.Width
			to := s.wanted(ctx, state, p, f, free, time.Since(began).Microseconds()+1)
			if to.Width == 0 || to.Width == width || time.Now().Before(f.rests) {
				continue
			}
			free -= max(to.Width-width, 0)
			level, text := slog.LevelInfo, fmt.Sprintf("scaling from parallelism %d to %d: %s", width, to.Width, to.Why)
			if err := s.deploy.Resize(ctx, p, to); err != nil {
				f.rests = time.Now().Add(refusedRest)
				level, text = slog.LevelWarn, fmt.Sprintf("parallelism stays at %d although the load requires %d: %v", width, to.Width, err)
			}
			if ctx.Err() == nil {
				s.Options.Logs.Add(catalog.Key(p.Namespace, p.Name), logbook.Line{Time: s.Options.Clock(), Level: level, Text: text})
			}
		}
	}
}

// wanted returns the parallelism that a pipeline should have, or zero if it is unchanged or not known yet.
func (s *Service) wanted(ctx context.Context, state *catalog.State, p *catalog.Pipeline, f *followed, free int, now int64) scheduler.Resize {
	load, job := p.Current.Load, &p.Job
	if n, ok := state.Namespace(p.Namespace); ok && n.Limits.Slots > 0 {
		free = min(free, n.Limits.Slots-state.Used(n.Name).Slots)
	}
	switch {
	case job.State == catalog.JobRunning && job.Revision == p.Current.Number:
		l, ok := s.load(ctx, p, f)
		if !ok {
			return scheduler.Resize{}
		}
		l.At = now
		return f.follower.Next(l, scheduler.Span{Width: load.Width, Least: load.Least, Most: min(load.Most, load.Width+max(free, 0))})
	case job.State == catalog.JobDormant:
		if to := f.follower.Asleep(now, s.Now()-job.Since, scheduler.Span{Width: load.Width, Least: load.Least}); to.Width != 0 {
			return to
		}
	}
	if status, _ := s.Options.Jobs.Status(p.UID); status.Waiting != "" && time.Duration(s.Now()-status.Lacks)*time.Microsecond >= lacksFor {
		if free = scheduler.Free(state); load.Least <= free && free < load.Width {
			return scheduler.Resize{Width: free, Why: fmt.Sprintf("only %d slots are free", free)}
		}
	}
	return scheduler.Resize{}
}

// load measures a running pipeline. It returns false unless all of its workers have reported.
func (s *Service) load(ctx context.Context, p *catalog.Pipeline, f *followed) (l scheduler.Load, ok bool) {
	if f.graph == nil || f.digest != p.Current.Graph {
		g, err := s.Graph(ctx, p)
		if err != nil {
			return l, false
		}
		f.digest, f.graph = p.Current.Graph, g
	}
	return loadOf(f.graph, s.Options.Tasks.Tasks(p.UID, p.Job.Attempt), p.Current.Load.Width)
}

func loadOf(g *jobgraph.Graph, tasks []cluster.TaskNumbers, width int) (l scheduler.Load, ok bool) {
	missing := 0
	for i := range g.Stages {
		missing += g.Stages[i].Parallelism
		l.Stages = append(l.Stages, scheduler.StageLoad{Name: clip(status.StageName(&g.Stages[i])), Tasks: g.Stages[i].Parallelism, Fixed: g.Stages[i].Parallelism != width})
	}
	heavy, most := map[int][]cluster.HeavyKey{}, map[string]uint64{}
	for i := range tasks {
		t := &tasks[i]
		if t.Stage >= len(l.Stages) {
			return l, false
		}
		missing--
		stage := &l.Stages[t.Stage]
		stage.Busy += (t.Busy - t.Waited).Microseconds()
		stage.Waited += t.Waited.Microseconds()
		for k := range t.Operators {
			o := &t.Operators[k]
			if o.Kind != source.Kind {
				continue
			}
			l.Read += o.RecordsOut
			l.Lag += o.Lag
			if most[o.ID] += o.Lag; l.Behind == "" || most[o.ID] > most[l.Behind] {
				l.Behind = o.ID
			}
			if o.Splits != nil {
				stage.Useful += o.Splits.Reads
			}
		}
		for _, k := range t.Heavy {
			heavy[k.Stage] = append(heavy[k.Stage], k)
		}
	}
	for stage, said := range heavy {
		if stage >= len(l.Stages) {
			continue
		}
		for _, k := range status.HotKeys(g, stage, said) { // more tasks do not reduce the load of a hot key
			if n := int(math.Ceil(1 / k.Share)); l.Stages[stage].Useful == 0 || n < l.Stages[stage].Useful {
				l.Stages[stage].Useful = n
			}
		}
	}
	l.Behind = clip(l.Behind)
	return l, missing == 0
}

// clip shortens a name, so that a cause with two names fits into the catalog.
func clip(name string) string {
	const most = 36
	if len(name) <= most {
		return name
	}
	return strings.ToValidUTF8(name[:most-3], "") + "…"
}
