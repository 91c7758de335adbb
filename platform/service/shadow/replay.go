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
	"github.com/weirstream/weir/platform/engine/operator/window/watermarklimit"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// replay is one execution of a version over the input between the fork and the end of a run. A backfill first reads the input before
// the fork. A replay is deterministic as far as the version's functions are: it has one goroutine, and its clock follows the times
// of the records.
type replay struct {
	run       *execution
	plan      *deploy.ShadowPlan
	graph     *jobgraph.Graph // as it runs
	direct    *runtime.Direct
	clock     atomic.Int64 // microseconds
	outputs   outputs
	views     viewRows // the input of its view sources; nil if production has recorded it
	inHistory bool     // it reads the input before the fork
	limits    []*watermarklimit.Operator
	records   uint64
	ended     map[string]bool  // sources
	recorded  []recordedOutput // not emitted yet

	mu         sync.Mutex                // guards unanswered while the job runs
	unanswered map[answerlog.Call]string // the targets of calls
}

func (r *execution) newReplay(plan *deploy.ShadowPlan, to outputs, views viewRows) *replay {
	p := &replay{run: r, plan: plan, graph: plan.Graph, outputs: to, views: views, ended: map[string]bool{}, unanswered: map[answerlog.Call]string{}}
	p.clock.Store(r.fork.Created)
	return p
}

// replayNew runs the new version. It also returns the partial result of a version that fails. The caller must close the outputs.
func (r *execution) replayNew() (*replay, error) {
	p := r.newReplay(r.Plan, r.openOutputs(r.Plan.Graph), r.newViews)
	if err := p.execute(r.end); err != nil {
		return p, err
	}
	return p, p.outputs.fold()
}

// replayDeployed is like replayNew for the deployed version.
func (r *execution) replayDeployed() (_ *replay, err error) {
	p := r.newReplay(&deploy.ShadowPlan{Graph: r.fork.graph}, r.openOutputs(r.fork.graph), nil)
	if r.Plan.Backfill {
		err = r.addEarlierRows(p.outputs)
	}
	if err == nil && r.end != nil {
		err = p.execute(r.end)
	}
	if err == nil {
		err = p.outputs.fold()
	}
	return p, about("cannot replay the input through the deployed version", err)
}

func about(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// execute feeds the job with the input up to a cut, and releases its state. Without a cut, it ends at the fork.
func (p *replay) execute(end *cut) (err error) {
	r, plan := p.run, p.plan
	if p.inHistory = plan.Backfill; p.inHistory {
		if p.graph, err = backfill.WithWatermarksOf(r.Context, r.worker.Blobs, plan.Graph, r.fork.graph, r.fork.manifest); err != nil {
			return err
		}
	}
	mirrors := p.detachMirrors()
	job := runtime.Job{Pipeline: r.Fork.Namespace + "/" + r.Fork.Pipeline, PipelineUID: r.UID, Born: r.Born, Attempt: 1}
	p.direct, err = runtime.NewDirect(r.Context, job, p.graph, runtime.Services{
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
	if err := p.feedViews(mirrors); err != nil {
		return err
	}
	var positions map[string][]snapshot.Item
	if plan.Backfill {
		positions, err = p.read(job, nil, r.fork)
	} else {
		positions, err = p.forkPositions()
	}
	if err != nil || end == nil {
		return err
	}
	p.inHistory = false
	for _, limit := range p.limits {
		limit.Lift()
	}
	if err := p.loadRecorded(); err != nil {
		return err
	}
	if _, err := p.read(job, positions, end); err != nil {
		return err
	}
	if err := p.emitRecorded(math.MaxInt64); err != nil {
		return err
	}
	return p.advance(end.Created)
}

var discardLog = slog.New(slog.DiscardHandler)

// newOperator creates an operator that has no effect on external systems.
func (p *replay) newOperator(kind string) (operator.Operator, error) {
	if kind == sink.Kind || kind == view.Kind {
		return &collector{replay: p}, nil
	}
	if kind == watermarklimit.Kind {
		p.limits = append(p.limits, watermarklimit.New())
		return p.limits[len(p.limits)-1], nil
	}
	o, lookups := p.run.worker, lookupjoin.Deps{Replay: p.answer}
	if p.run.isPreview() { // like a backfill, it reads the current rows of lookup tables
		lookups = lookupjoin.Deps{Open: o.OpenLookup}
	}
	return registry.New(kind, registry.Deps{
		Lookup:    lookups,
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
