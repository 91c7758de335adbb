package statereader

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	// DefaultRecordBytes is the default size limit of a recording.
	DefaultRecordBytes = 64 << 20
	// recordRoom is how much a task buffers between polls. The buffer is sent to the leader in one response.
	recordRoom  = 4 << 20
	recordEvery = 250 * time.Millisecond
)

// Record streams the calls for a key until the caller disconnects or its limit is reached. It
// continues when tasks restart, move or sleep, but can miss calls at those moments.
func (s *Service) Record(ctx context.Context, r *weirv1.RecordCallsRequest, send func(*weirv1.RecordCallsResponse) error) error {
	t := &target{namespace: namespaceOf(r.GetNamespace()), pipeline: r.GetPipeline(), operator: r.GetOperator()}
	p, err := s.pipeline(t)
	if err != nil {
		return err
	}
	g, err := s.graph(ctx, p.Current.Graph)
	if err != nil {
		return err
	}
	if err := runsFunction(g, t); err != nil {
		return err
	}
	left := r.GetBytes()
	if left == 0 {
		left = DefaultRecordBytes
	}
	q := operator.Recording{ID: rand.Text(), Bytes: recordRoom}
	tasks, first := parallelismOf(g, t.operator), 0
	if r.GetKey() != "" {
		sh, err := s.shapesOf(ctx, g, t)
		if err != nil {
			return err
		}
		key, hash, err := sh.find(r.GetKey())
		if err != nil {
			return err
		}
		q.Key, first = key, runtime.TaskOf(int(hash>>(64-snapshot.GroupBits)), tasks)
		tasks = first + 1
	}
	begun := false
	for {
		for task := first; task < tasks; task++ {
			got, err := s.recorded(ctx, t, task, q)
			if err != nil {
				return err
			}
			if got == nil || begun && len(got.Calls)+got.Dropped == 0 {
				continue
			}
			out := recordedMessage(got)
			begun = true
			if err := send(out); err != nil {
				return err
			}
			for _, c := range out.Calls {
				size := uint64(len(c.GetCall()) + len(c.GetAnswer()))
				if size >= left {
					return nil
				}
				left -= size
			}
		}
		select {
		case <-time.After(recordEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// recorded polls a task. It returns nil if the task is not running.
func (s *Service) recorded(ctx context.Context, t *target, task int, q operator.Recording) (*operator.Recorded, error) {
	p, err := s.pipeline(t)
	if err != nil {
		return nil, err
	}
	j := &p.Job
	switch {
	case j.State.HasTasks():
	case j.State == catalog.JobDormant:
		return &operator.Recorded{}, nil // it wakes when there is a call to make
	case p.Desired == catalog.DesiredRunning && j.State != catalog.JobFailed && j.State != catalog.JobFinished:
		return nil, nil //nolint:nilnil // it will run
	default:
		return nil, problem.Hint(fmt.Errorf("cannot record the function calls of pipeline %s: the pipeline is %s: %w", p.Name, p.Shown(), catalog.ErrConflict), "weir pipeline resume %s", p.Name)
	}
	asking, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	seen, err := s.options.Look(asking, Question{Worker: j.Slots.Worker(task), UID: p.UID, Attempt: j.Attempt, Task: task, Question: runtime.Question{Operator: t.operator, Record: &q}})
	if err != nil {
		return nil, context.Cause(ctx) // only the caller's error counts: a task that is moving, restarting or busy is polled again
	}
	return seen.Recorded, nil
}

// runsFunction rejects an operator that makes no function calls.
func runsFunction(g *jobgraph.Graph, t *target) error {
	var names []string
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			if o := &g.Stages[i].Operators[j]; o.Kind == udf.Kind && o.ID == t.operator {
				return nil
			} else if o.Kind == udf.Kind {
				names = append(names, o.ID)
			}
		}
	}
	if len(names) == 0 {
		return problem.Hint(fmt.Errorf("cannot record the function calls of pipeline %s: it runs no Wasm functions: %w", t.pipeline, catalog.ErrInvalid), "use weir state get to read the state of its operators")
	}
	return problem.Hint(fmt.Errorf("cannot record the function calls of pipeline %s: operator %q does not run a Wasm function: %w", t.pipeline, t.operator, catalog.ErrInvalid), "%savailable operators: %s", meant(t.operator, names), strings.Join(names, ", "))
}

func recordedMessage(r *operator.Recorded) *weirv1.RecordCallsResponse {
	out := &weirv1.RecordCallsResponse{Function: r.Function, Module: r.Module, Config: string(r.Config), Dropped: uint64(r.Dropped)}
	for _, c := range r.Calls {
		m := &weirv1.RecordedCall{Time: timestamppb.New(time.UnixMicro(c.Micros)), Seed: c.Seed, Entropy: c.Entropy, Causes: uint32(c.Rows), Call: c.Call, Answer: c.Answer, Trap: c.Died}
		for _, read := range c.Reads {
			m.Reads = append(m.Reads, &weirv1.RecordedRead{Result: read.Result, Bytes: read.Bytes})
		}
		out.Calls = append(out.Calls, m)
	}
	return out
}
