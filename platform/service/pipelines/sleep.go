package pipelines

import (
	"context"
	"errors"
	"maps"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// atRest tells whether a job can be started from elsewhere: one that sleeps runs, to people.
func atRest(p *catalog.Pipeline) bool {
	return !p.Job.State.Active() && p.Job.State != catalog.JobDormant
}

// sleepsAfter is how long nothing has to happen before a pipeline sleeps; 0: it never does.
// One that is there goes on as it did until its file changes. The default alone is no reason
// to lock out older versions, which may be gone back to with the pipelines that they have left.
func (p *planned) sleepsAfter(state *catalog.State) time.Duration {
	switch {
	case p.old != nil && p.old.Current.Spec == p.spec:
		return time.Duration(p.old.Current.SleepMs) * time.Millisecond
	case p.File.SleepAfter != 0:
		return max(p.File.SleepAfter, 0)
	case state.Settings.Level < catalog.LevelSleep:
		for range state.Pipelines("") {
			return 0
		}
	}
	return pipelinefile.DefaultSleepAfter
}

// letSleep makes the catalog hold that a pipeline sleeps, and costs next to nothing then.
// Beside older processes one whose file does not ask for it stays awake.
func (s *Service) letSleep(ctx context.Context, p *planned) error {
	if p.sleep == 0 {
		return nil
	}
	var err error
	for _, level := range []int{catalog.LevelUnborn, catalog.LevelLate, catalog.LevelSleep} {
		if err = s.options.Node.Raise(ctx, level); !errors.Is(err, catalog.ErrOlder) {
			break
		}
	}
	if errors.Is(err, catalog.ErrOlder) && p.File.SleepAfter == 0 {
		p.sleep, err = 0, nil
	}
	return err
}

// crowd is how many pipelines may have tasks before a new one, which has nothing to do, does not
// start. A start shows at once what is wrong with it. But of ten thousand that are made each
// would cost 10 ms of a processor, and most would wait for slots.
const crowd = 16

// beginsAsleep tells whether a new pipeline sleeps until the first record comes to its topics.
// If there is one already, the bell finds it.
func (s *Service) beginsAsleep(p *planned, c *catalog.ApplyPipeline) bool {
	if p.old != nil || c.Desired == catalog.DesiredStopped {
		return false
	}
	crowded := s.live.begin()
	return crowded && p.sleep > 0 && c.Succeeds == nil && len(p.modules) == 0 && onlyWaits(p.Graph) && s.view().Settings.Level >= catalog.LevelUnborn
}

// onlyWaits tells whether a graph does nothing before a record comes: it has no part outside,
// of which a start would show whether it is there, and none that others ask for what it keeps.
func onlyWaits(g *jobgraph.Graph) bool {
	return !anyOperator(g, func(o *jobgraph.Operator) bool {
		switch kind, _ := connection(o); o.Kind {
		case source.Kind:
			return kind != connectors.Topic || !source.OnlyWaits(o.Config)
		case sink.Kind:
			return kind != connectors.Topic
		case view.Kind, lookupjoin.Kind:
			return true
		}
		d, _ := registry.Lookup(o.Kind)
		return d.Origin == registry.Internal
	})
}

// asleep adds since when a pipeline sleeps, and what would wake it.
func (s *Service) asleep(ctx context.Context, p *catalog.Pipeline, out *weirv1.Pipeline) {
	if p.Job.State != catalog.JobDormant || p.Desired != catalog.DesiredRunning {
		return
	}
	out.AsleepSince = stamp(p.Job.Since)
	if p.Job.Last != nil {
		out.WakesAt = stamp(p.Job.Last.NextTimer)
	}
	u, err := s.usesOf(ctx, p)
	if err != nil {
		return // the store is away: the rest is worth showing
	}
	for _, topic := range u.reads {
		if own := catalog.Key(p.Namespace, ""); len(topic) > len(own) && topic[:len(own)] == own {
			topic = topic[len(own):]
		}
		if topic == planner.MessagesTopic(p.Name) {
			topic = functionsWake
		}
		out.WakesOn = append(out.WakesOn, topic)
	}
	out.WakesOn = append(out.WakesOn, u.outside...)
}

// unnoticed names a source by which a pipeline stays awake: nobody but a reader learns what comes to it.
func unnoticed(g *jobgraph.Graph) (name string) {
	anyOperator(g, func(o *jobgraph.Operator) bool {
		if kind, _ := connection(o); o.Kind == source.Kind && !connectors.Noticed(kind) {
			name = endpoint(o)
		}
		return name != ""
	})
	return name
}

// functionsWake stands for the topic of calls and messages to a pipeline's functions.
const functionsWake = "its functions"

// counters are what an operator's tasks have counted.
type counters struct {
	kind                                                        string
	recordsIn, recordsOut, bytesIn, bytesOut, late, deadLetters uint64
	canary, others                                              *weirv1.CodeNumbers // nil: all keys had the same code
}

func (c *counters) add(o *cluster.OperatorNumbers) {
	c.kind = o.Kind
	c.recordsIn += o.RecordsIn
	c.recordsOut += o.RecordsOut
	c.bytesIn += o.BytesIn
	c.bytesOut += o.BytesOut
	c.late += o.Late
	c.deadLetters += o.DeadLetters
	if o.Codes != nil {
		c.canary, c.others = with(c.canary, o.Codes.Canary), with(c.others, o.Codes.Others)
	}
}

// follow goes over to the attempt that a job is at. One that was begun because the job was
// woken counts on from where the one before fell asleep. The lock is held.
func (l *live) follow(p *catalog.Pipeline) *lately {
	h, job := l.jobs[p.UID], &p.Job
	if h == nil {
		return nil
	}
	if h.attempt != job.Attempt {
		next := &lately{attempt: job.Attempt, revision: job.Revision}
		if p.Current.SleepMs > 0 && h.attempt+1 == job.Attempt && h.restarts == job.Restarts && (h.revision == job.Revision || h.slept && p.Current.Covers(h.revision)) {
			next.counted = h.counted.with(h.tasks)
		}
		h = next
		l.jobs[p.UID] = h
	}
	if h.revision != 0 && h.revision != job.Revision && !p.Current.Covers(h.revision) {
		h.counted = h.counted.ofOneCode()
	}
	h.restarts, h.revision = job.Restarts, job.Revision
	return h
}

// counts are by operator.
type counts map[string]counters

// ofOneCode forgets what the codes of a canary did, each by itself: another revision compares others.
func (c counts) ofOneCode() counts {
	out := counts{}
	for id, sum := range c {
		sum.canary, sum.others = nil, nil
		out[id] = sum
	}
	return out
}

// with adds what tasks have counted, and leaves c as it is.
func (c counts) with(tasks []cluster.TaskNumbers) counts {
	out := counts{}
	maps.Copy(out, c)
	for i := range tasks {
		for k := range tasks[i].Operators {
			o := &tasks[i].Operators[k]
			sum := out[o.ID]
			sum.add(o)
			out[o.ID] = sum
		}
	}
	return out
}

// before gives what earlier attempts counted, from sleep to sleep, and the last numbers of a job that sleeps or has finished.
func (l *live) before(p *catalog.Pipeline) (counts, []cluster.TaskNumbers) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.follow(p)
	switch {
	case h == nil:
		return nil, nil
	case p.Job.State == catalog.JobDormant, p.Job.State == catalog.JobFinished:
		return h.counted, h.tasks
	}
	return h.counted, nil
}
