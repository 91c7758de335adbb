package statereader

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/format/keytext"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// LookLimit is how long a task may take to answer: it does so between two batches.
const LookLimit = 5 * time.Second

// readyPause is how long a backend is left alone that is not ready for a walk.
const readyPause = 20 * time.Millisecond

// Question is what a task is asked.
type Question struct {
	Worker  uint64 // epoch of the one that has the task
	UID     string
	Attempt uint64
	Task    int
	runtime.Question
}

// live is what running tasks hold of an operator.
type live struct {
	*target
	service  *Service
	pipeline *catalog.Pipeline
	shapes   *shapes
	tasks    int
	origin   *weirv1.StateOrigin
}

// asleep tells whether a pipeline sleeps: then its last checkpoint is what its tasks would say.
func (s *Service) asleep(t *target) bool {
	p, err := s.pipeline(t)
	return err == nil && p.Job.State == catalog.JobDormant
}

func (s *Service) live(ctx context.Context, t *target) (*live, error) {
	if t.checkpoint != 0 || t.savepoint != "" {
		return nil, problem.Hint(fmt.Errorf("cannot read the state of pipeline %s: a checkpoint and live state cannot both be requested: %w", t.pipeline, catalog.ErrInvalid), "specify only one of them")
	}
	p, err := s.pipeline(t)
	if err != nil {
		return nil, err
	}
	if !p.Job.State.HasTasks() || p.Job.Revision != p.Current.Number {
		return nil, problem.Hint(fmt.Errorf("cannot read the live state of pipeline %s: no tasks of revision %d are running; the pipeline is %s: %w", p.Name, p.Current.Number, p.Job.State, catalog.ErrStale),
			"omit --live to read the last checkpoint")
	}
	g, err := s.graph(ctx, p.Current.Graph)
	if err != nil {
		return nil, err
	}
	t.operator = resolveOperator(g, t.operator)
	sh, err := s.shapesOf(ctx, g, t)
	if err != nil {
		return nil, err
	}
	for name, shape := range sh.states {
		if shape.Form == jobgraph.InPanes {
			return nil, problem.Hint(fmt.Errorf("cannot read the live state of operator %s in pipeline %s: %s is window state, and only keyed state can be read live: %w", t.operator, p.Name, name, catalog.ErrInvalid),
				"omit --live to read the last checkpoint")
		}
	}
	origin := &weirv1.StateOrigin{Operator: t.operator, Revision: p.Job.Revision, Taken: timestamppb.Now(), Key: sh.key.String(), Live: true}
	if p.Job.Last != nil {
		origin.Checkpoint = p.Job.Last.ID
	}
	return &live{target: t, service: s, pipeline: p, shapes: sh, tasks: parallelismOf(g, t.operator), origin: origin}, nil
}

// ask asks a task.
func (l *live) ask(ctx context.Context, task int, q runtime.Question) (runtime.Look, error) {
	q.Operator, q.State = l.operator, l.state
	ctx, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	j := &l.pipeline.Job
	seen, err := l.service.options.Look(ctx, Question{Worker: j.Slots.Worker(task), UID: l.pipeline.UID, Attempt: j.Attempt, Task: task, Question: q})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return seen, problem.Hint(fmt.Errorf("cannot read the live state of operator %s in pipeline %s: task %d did not respond within %s: %w", l.operator, l.pipeline.Name, task, LookLimit, context.DeadlineExceeded),
			"the task is processing a long batch, starting, or under backpressure; omit --live to read the last checkpoint")
	case err != nil:
		return seen, problem.Hint(fmt.Errorf("cannot read the live state of operator %s in pipeline %s: %w: %w", l.operator, l.pipeline.Name, err, catalog.ErrStale), "task %d has moved or is restarting; retry", task)
	}
	return seen, nil
}

// key shows what is behind a mark of a key, turn by turn.
func (l *live) key(ctx context.Context, task int, from runtime.Unseen, out *pager) error {
	for {
		seen, err := l.ask(ctx, task, runtime.Question{Key: from.Key, Hash: from.Hash, After: from.After})
		if err != nil {
			return err
		}
		if err := l.show(seen.Entries, out); err != nil || len(seen.More) == 0 {
			return err
		}
		from = seen.More[0]
	}
}

func (l *live) show(entries []state.Entry, out *pager) error {
	for i := range entries {
		if !l.shapes.wants(&entries[i]) {
			continue
		}
		if err := out.add(l.shapes.show(&entries[i])); err != nil {
			return err
		}
	}
	return nil
}

// walk shows all keys of a task, turn by turn. Those that are there all the while
// are shown once.
func (l *live) walk(ctx context.Context, task int, out *pager) error {
	var at state.Place
	var left int64
	for moved := time.Now(); !at.End; {
		seen, err := l.ask(ctx, task, runtime.Question{Walk: &at})
		if err != nil {
			return err
		}
		if err := l.show(seen.Entries, out); err != nil {
			return err
		}
		for _, rest := range seen.More {
			if err := l.key(ctx, task, rest, out); err != nil {
				return err
			}
		}
		if seen.Next != at {
			at, moved = seen.Next, time.Now()
			continue
		}
		if seen.LeftBytes != left {
			left, moved = seen.LeftBytes, time.Now()
		}
		if time.Since(moved) > LookLimit {
			return problem.Hint(fmt.Errorf("cannot read the live state of operator %s in pipeline %s: task %d was not ready within %s, because its state is still being "+
				"restored or compacted: %w", l.operator, l.pipeline.Name, task, LookLimit, catalog.ErrStale),
				"retry later, or omit --live to read the last checkpoint")
		}
		select {
		case <-time.After(readyPause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// getLive gives what the task that owns a key holds for it now.
func (s *Service) getLive(ctx context.Context, t *target, text string, give func(page) error) error {
	l, err := s.live(ctx, t)
	if err != nil {
		return err
	}
	key, hash, err := l.shapes.find(text)
	if err != nil {
		return err
	}
	out := &pager{next: page{origin: l.origin}, limit: MaxEntries, give: give}
	task := runtime.TaskOf(int(hash>>(64-snapshot.GroupBits)), l.tasks)
	if err := l.key(ctx, task, runtime.Unseen{Key: bytes.Clone(key), Hash: hash}, out); err != nil && !errors.Is(err, errEnough) {
		return err
	}
	if out.seen == 0 {
		return problem.Hint(fmt.Errorf("key %s currently has no state in operator %s: %w", keytext.Quote(text), t.operator, catalog.ErrNotFound), "the state does not yet reflect records that are still queued in the operator's inputs")
	}
	return out.flush()
}

// dumpLive gives what all tasks of an operator hold, one task after the other.
func (s *Service) dumpLive(ctx context.Context, t *target, limit uint64, give func(page) error) (*weirv1.StateOrigin, uint64, error) {
	l, err := s.live(ctx, t)
	if err != nil {
		return nil, 0, err
	}
	out := &pager{next: page{origin: l.origin}, limit: limit, give: give}
	for task := range l.tasks {
		if err := l.walk(ctx, task, out); errors.Is(err, errEnough) {
			break
		} else if err != nil {
			return nil, 0, err
		}
	}
	return l.origin, out.seen, out.flush()
}

func parallelismOf(g *jobgraph.Graph, operator string) int {
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			if g.Stages[i].Operators[j].ID == operator {
				return g.Stages[i].Parallelism
			}
		}
	}
	return 1 // shapesOf has found it
}
