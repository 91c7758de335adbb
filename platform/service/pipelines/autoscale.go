package pipelines

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// A pipeline whose file names a least and a most parallelism has the one that its load asks for.
// The leader measures, scheduler.Follower decides, and the change is an entry like that of a
// rescale: whoever leads next, or starts after a crash, finds it there and takes it over.

const (
	lacksFor    = 5 * time.Second // that a pipeline has found no slots, before it makes do with fewer
	refusedRest = time.Minute     // after a change that was refused
)

// followed is what a leader knows of a pipeline whose load it follows.
type followed struct {
	follower scheduler.Follower
	digest   catalog.Digest // of the graph
	graph    *jobgraph.Graph
	rests    time.Time // until then no change is tried
}

// loads are the pipelines whose load is followed. They are listed when the catalog has moved.
type loads struct {
	revision uint64
	list     []*catalog.Pipeline
	known    map[string]*followed // by uid
	free     int                  // slots
	others   []*catalog.Pipeline  // that may wait for slots
}

func (l *loads) update(state *catalog.State, patience scheduler.Patience) {
	if state.Revision == l.revision {
		return
	}
	next := loads{revision: state.Revision, known: map[string]*followed{}}
	for p := range state.Pipelines("") {
		load, job := p.Current.Load, p.Job.State
		switch {
		case p.Desired != catalog.DesiredRunning || job == catalog.JobFailed || job == catalog.JobFinished:
		case p.Succeeds != nil && !p.Succeeds.Graph.IsZero(): // its file is not what it runs yet
		case load == nil && !job.HasTasks() && job != catalog.JobDormant:
			next.others = append(next.others, p)
		case load == nil:
		case job == catalog.JobDormant && load.Width == load.Least:
			if f := l.known[p.UID]; f != nil { // it may have been a mistake
				next.known[p.UID] = f
			}
		default:
			f := l.known[p.UID]
			if f == nil {
				f = &followed{follower: scheduler.Follower{Patience: patience}}
			}
			next.list, next.known[p.UID] = append(next.list, p), f
		}
	}
	if len(next.list) > 0 {
		next.free = scheduler.Free(state)
	}
	*l = next
}

// FollowLoad autoscales pipelines while this node is the leader, until ctx is canceled.
func (s *Service) FollowLoad(ctx context.Context) {
	patience, began := s.options.Patience, time.Now()
	tick := time.NewTicker(min(time.Duration(patience.Window)*time.Microsecond/3, sampleEvery))
	defer tick.Stop()
	l := loads{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !s.options.Node.Leads() {
			l = loads{}
			continue
		}
		state := s.view()
		l.update(state, patience)
		free := l.free
		if len(l.list) > 0 && slices.ContainsFunc(l.others, func(p *catalog.Pipeline) bool { return s.WaitsFor(p) != "" }) {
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
			if err := s.resize(ctx, p, to); err != nil {
				f.rests = time.Now().Add(refusedRest)
				level, text = slog.LevelWarn, fmt.Sprintf("parallelism stays at %d although the load requires %d: %v", width, to.Width, err)
			}
			if ctx.Err() == nil {
				s.options.Logs.Add(catalog.Key(p.Namespace, p.Name), logbook.Line{Time: s.options.Clock(), Level: level, Text: text})
			}
		}
	}
}

// wanted is the parallelism that a pipeline should have; zero: the one that it has, or nobody knows yet.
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
		if to := f.follower.Asleep(now, s.now()-job.Since, scheduler.Span{Width: load.Width, Least: load.Least}); to.Width != 0 {
			return to
		}
	}
	if status, _ := s.options.Jobs.Status(p.UID); status.Waiting != "" && time.Duration(s.now()-status.Lacks)*time.Microsecond >= lacksFor {
		if free = scheduler.Free(state); load.Least <= free && free < load.Width {
			return scheduler.Resize{Width: free, Why: fmt.Sprintf("only %d slots are free", free)}
		}
	}
	return scheduler.Resize{}
}

// load measures a pipeline that runs; not all of its workers may have said something yet.
func (s *Service) load(ctx context.Context, p *catalog.Pipeline, f *followed) (l scheduler.Load, ok bool) {
	if f.graph == nil || f.digest != p.Current.Graph {
		g, err := s.Graph(ctx, p)
		if err != nil {
			return l, false
		}
		f.digest, f.graph = p.Current.Graph, g
	}
	return loadOf(f.graph, s.options.Tasks.Tasks(p.UID, p.Job.Attempt), p.Current.Load.Width)
}

func loadOf(g *jobgraph.Graph, tasks []cluster.TaskNumbers, width int) (l scheduler.Load, ok bool) {
	missing := 0
	for i := range g.Stages {
		missing += g.Stages[i].Parallelism
		l.Stages = append(l.Stages, scheduler.StageLoad{Name: clip(stageName(&g.Stages[i])), Tasks: g.Stages[i].Parallelism, Fixed: g.Stages[i].Parallelism != width})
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
		for _, k := range heavyKeys(g, stage, said) { // the task that has it takes no less with others beside it
			if n := int(math.Ceil(1 / k.Share)); l.Stages[stage].Useful == 0 || n < l.Stages[stage].Useful {
				l.Stages[stage].Useful = n
			}
		}
	}
	l.Behind = clip(l.Behind)
	return l, missing == 0
}

// clip shortens a name, so that a cause with two of them fits into the catalog.
func clip(name string) string {
	const most = 36
	if len(name) <= most {
		return name
	}
	return strings.ToValidUTF8(name[:most-3], "") + "…"
}

// resize gives a pipeline another parallelism, and nothing else.
func (s *Service) resize(ctx context.Context, old *catalog.Pipeline, to scheduler.Resize) error {
	p, file, w, err := s.again(ctx, old, &old.Current)
	if err != nil {
		return err
	}
	var problems []pipelinefile.Problem
	p.Plan, problems = planner.Make(file.At(to.Width), w)
	switch {
	case w.err != nil:
		return w.err
	case len(problems) > 0:
		return &ProblemsError{Pipeline: old.Name, Problems: problems}
	}
	if err := s.finish(ctx, p); err != nil {
		return err
	}
	if err := p.allowed(p.diff(), false); err != nil {
		return err
	}
	revision := p.revision()
	if revision.Load == nil {
		return fmt.Errorf("its file does not specify a parallelism range: %w", catalog.ErrConflict)
	}
	revision.Load.Since, revision.Load.Cause = s.now(), to.Why[:min(len(to.Why), catalog.MaxCauseBytes)]
	s.naming.RLock()
	defer s.naming.RUnlock()
	if err := s.keepPlan(ctx, p); err != nil {
		return fmt.Errorf("store job graph: %w", err)
	}
	_, err = s.options.Node.Propose(ctx, &catalog.ApplyPipeline{
		At: s.now(), Namespace: old.Namespace, Name: old.Name, Revision: revision, Expect: old.Current.Number, ByLoad: true,
	})
	return err
}

// widthOf is the parallelism with which a pipeline goes on whose load decides from now on.
func widthOf(old *catalog.Pipeline) int {
	if l := old.Current.Load; l != nil {
		return l.Width
	}
	return old.Current.Slots()
}

// load is what the catalog keeps of a range, and of what load has chosen in it.
func (p *planned) load() *catalog.Load {
	r := p.File.Follows
	if r == (pipelinefile.Range{}) {
		return nil
	}
	l := &catalog.Load{Least: r.Least, Most: r.Most, Width: p.File.Parallelism}
	if p.old != nil && p.old.Current.Load != nil && p.old.Current.Load.Width == l.Width {
		l.Since, l.Cause = p.old.Current.Load.Since, p.old.Current.Load.Cause
	}
	return l
}

func (p *planned) levelOfLoad() int {
	if p.load() == nil {
		return catalog.LevelReleased
	}
	return catalog.LevelWidth
}

// widest refuses a file that would do now, and not when load asks for all that it allows.
func (p *planned) widest(file *pipelinefile.File, w *world) error {
	if p.load() == nil {
		return nil
	}
	wide, problems := planner.Make(file.At(file.Follows.Most), w)
	switch {
	case w.err != nil:
		return w.err
	case len(problems) > 0:
		return &ProblemsError{Pipeline: file.Name.Value, Problems: problems}
	}
	for _, warning := range wide.Warnings {
		if !slices.Contains(p.Warnings, warning) {
			p.Warnings = append(p.Warnings, warning)
		}
	}
	return nil
}

// errMoved says that load has changed a parallelism while a file was planned for the one before.
var errMoved = errors.New("was rescaled concurrently")

// moved tells that from a revision of somebody else's.
func (s *Service) moved(old *catalog.Pipeline, err error) error {
	if old == nil || !errors.Is(err, catalog.ErrConflict) {
		return err
	}
	if now, ok := s.view().Pipeline(old.UID); ok && now.Current.Number != old.Current.Number && now.Current.Covers(old.Current.Number) {
		return errMoved
	}
	return err
}

func whoseWidth(l *catalog.Load) string {
	if l == nil {
		return "fixed"
	}
	return fmt.Sprintf("autoscaled from %d to %d", l.Least, l.Most)
}

func followsLoad(l *catalog.Load) *weirv1.FollowedLoad {
	if l == nil {
		return nil
	}
	return &weirv1.FollowedLoad{Least: uint32(l.Least), Most: uint32(l.Most), Since: stamp(l.Since), Cause: l.Cause}
}
