package shadow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// replay is one execution of a version over the input between the fork and the end of a run. It is deterministic as far
// as the version's functions are: it has one goroutine, and its clock follows the times of the records.
type replay struct {
	run      *execution
	plan     *deploy.ShadowPlan
	direct   *runtime.Direct
	clock    atomic.Int64 // microseconds
	outputs  map[string]*output
	muted    bool // the output belongs to the history before the fork
	records  uint64
	ended    map[string]bool  // sources
	recorded []recordedOutput // not emitted yet

	mu         sync.Mutex                // guards unanswered while the job runs
	unanswered map[answerlog.Call]string // the targets of calls
}

// replay runs a version. It also returns the partial result of a version that fails. The caller must close the result.
func (r *execution) replay(plan *deploy.ShadowPlan) (*replay, error) {
	p := &replay{run: r, plan: plan, outputs: outputsOf(plan.Graph), muted: plan.Backfill, ended: map[string]bool{}, unanswered: map[answerlog.Call]string{}}
	for _, o := range p.outputs {
		o.open(r.SpillContext())
	}
	p.clock.Store(r.fork.Created)
	if err := p.execute(); err != nil {
		return p, err
	}
	for _, o := range p.outputs {
		if err := o.fold(); err != nil {
			return p, err
		}
	}
	return p, nil
}

// close deletes the outputs.
func (p *replay) close() {
	for _, o := range p.outputs {
		o.close()
	}
}

// execute feeds the job with the input, and releases its state.
func (p *replay) execute() (err error) {
	r, plan := p.run, p.plan
	job := runtime.Job{Pipeline: r.Fork.Namespace + "/" + r.Fork.Pipeline, PipelineUID: r.UID, Born: r.Born, Attempt: 1}
	p.direct, err = runtime.NewDirect(r.Context, job, plan.Graph, runtime.Services{
		Log: discardLog, Clock: func() time.Time { return time.UnixMicro(p.clock.Load()) },
		NewOperator: p.newOperator, NewState: p.newState, Items: p.items, Memory: r.Account, SpillDir: r.worker.SpillDir,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.direct.Close()) }()
	if err := p.direct.Resume(); err != nil {
		return err
	}
	var positions map[string][]snapshot.Item
	if plan.Backfill {
		positions, err = p.read(job, nil, r.fork)
	} else {
		positions, err = p.forkPositions()
	}
	if err != nil {
		return err
	}
	p.muted = false
	if err := p.loadRecorded(); err != nil {
		return err
	}
	if _, err := p.read(job, positions, r.end); err != nil {
		return err
	}
	if err := p.emitRecorded(math.MaxInt64); err != nil {
		return err
	}
	return p.advance(r.end.Created)
}

var discardLog = slog.New(slog.DiscardHandler)

// newOperator creates an operator that has no access to external systems.
func (p *replay) newOperator(kind string) (operator.Operator, error) {
	if kind == sink.Kind || kind == view.Kind {
		return &collector{replay: p}, nil
	}
	o := p.run.worker
	return registry.New(kind, registry.Deps{
		Lookup:    lookupjoin.Deps{Replay: p.answer},
		Functions: udf.Deps{Modules: o.Modules, Quotas: o.Quotas, Secret: o.Secret, Endpoints: answerlog.Replayer(p.answer).Endpoints},
	})
}

// answer implements answerlog.Replayer.
func (p *replay) answer(_ context.Context, call answerlog.Call, target string, answer any) (bool, error) {
	if encoded := p.run.Answers[call]; encoded != nil {
		return true, json.Unmarshal(encoded, answer)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, known := p.unanswered[call]; known {
		return false, nil
	}
	p.unanswered[call] = truncate(target)
	return false, p.run.Account.Reserve(int64(len(call) + len(target) + entryOverhead))
}

// restores reports whether an operator starts from the fork's state.
func (p *replay) restores(o *jobgraph.Operator) bool {
	return !p.plan.Backfill && o.Kind != sink.Kind && o.Kind != view.Kind && o.Kind != view.IndexKind && !slices.Contains(p.plan.Discarded, o.ID)
}

func (p *replay) newState(o *jobgraph.Operator, groups runtime.Groups) (state.Backend, error) {
	descriptors, err := registry.States(o)
	if err != nil {
		return nil, err
	}
	r, all := p.run, snapshot.Groups{First: uint16(groups.First), Last: uint16(groups.Last)}
	options := state.Options{Descriptors: descriptors, Memory: r.Account}
	if !p.restores(o) {
		return r.worker.NewState(o.Backend, options)
	}
	options.RestoredBytes, options.Loading = r.fork.manifest.StateBytes(o.ID, all), state.LoadChanged
	backend, err := r.worker.NewState(o.Backend, options)
	if err != nil {
		return nil, err
	}
	backend.Advance(p.clock.Load())
	if err := migrate.Restore(r.Context, r.worker.Blobs, r.fork.manifest, o, all, backend); err != nil {
		return nil, errors.Join(err, backend.Close())
	}
	return backend, nil
}

func (p *replay) items(o *jobgraph.Operator, _, _ int) ([]snapshot.Item, uint64, error) {
	if !p.restores(o) {
		return nil, 0, nil
	}
	items, err := p.forkItems(o.ID)
	return items, p.run.fork.Checkpoint, err
}

// forkItems returns the unkeyed state of all tasks of an operator.
func (p *replay) forkItems(id string) (items []snapshot.Item, err error) {
	stored := p.run.fork.manifest.Operator(id)
	if stored == nil {
		return nil, nil
	}
	for _, task := range stored.Tasks {
		for _, ref := range task.Items {
			if ref.Kind == snapshot.KindCompaction {
				continue
			}
			item, err := snapshot.OpenItem(p.run.Context, p.run.worker.Blobs, ref)
			if err != nil {
				return nil, fmt.Errorf("cannot read %s %s of operator %s: %w", ref.Kind, ref.Key, id, err)
			}
			items = append(items, item)
		}
	}
	return items, nil
}

// advance moves the clock forward, and stops at each timer on the way.
func (p *replay) advance(to int64) error {
	for p.clock.Load() < to {
		next := to
		if at, ok := p.direct.NextTimer(); ok {
			next = min(max(at.UnixMicro(), p.clock.Load()+time.Millisecond.Microseconds()), to)
		}
		p.clock.Store(next)
		if err := p.direct.Clock(); err != nil {
			return err
		}
	}
	return nil
}
