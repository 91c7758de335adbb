package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/custombackend"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost/profile"
)

// Input opens a source's lines.
type Input func() (io.ReadCloser, error)

// Options of a bounded run.
type Options struct {
	Pipeline    string            // path of the file
	Inputs      map[string]Input  // by source; "" is the only one
	Modules     map[string]string // .wasm files by name
	Parallelism int               // 0: as the file says
	// Write takes a line of a sink, one at a time. Sink is its name; dead letters come with an empty one.
	Write        func(sink string, line []byte) error
	WriteFiles   bool // the file sinks of a SQL script write their files instead of calling Write
	Log          *slog.Logger
	Progress     func(in, out uint64)
	StateBackend custombackend.Factory
	// Profile, if set, receives the CPU profile of the functions, also if the run fails or is canceled.
	Profile func(*profile.Profile)
}

const (
	progressEvery = 200 * time.Millisecond
	lookEvery     = 5 * time.Millisecond // at whether functions are done
	sinkPrefix    = "sink."
)

// Run runs a pipeline until its input is through.
func Run(ctx context.Context, o Options) (err error) {
	p, err := open(ctx, o.Pipeline, o.Modules, len(o.Inputs) == 0) // inputs can replace the unbounded tables
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	if o.Parallelism > 0 {
		p.file.Parallelism = o.Parallelism
	}
	inputs := map[string]Input{}
	for name, open := range o.Inputs {
		source, err := p.sourceNamed(name)
		if err != nil {
			return err
		}
		inputs[source] = open
	}
	for _, in := range p.inputs() {
		if inputs[in.id] == nil && !in.own {
			return fmt.Errorf("source %s has no input; add --input %s=FILE", in.name, in.name)
		}
	}
	if inputs[planner.MessagesID] == nil { // nobody has to call functions
		inputs[planner.MessagesID] = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("")), nil }
	}
	plan, err := p.plan(o.Pipeline)
	if err != nil {
		return err
	}
	endless := endlessSources(plan.Graph, inputs)
	if err := checkBroadcastInputs(plan.Graph, endless); err != nil {
		return err
	}
	for _, w := range p.file.Warnings {
		quiet(o.Log).Warn(w.Message, "line", w.Pos.Line, "hint", w.Hint)
	}
	var in, out atomic.Uint64
	var writing sync.Mutex
	begun := map[string]bool{}
	var left left
	var unclosed openErrors
	r := &reporter{ended: make(chan struct{}), failed: make(chan error, 1)}
	budget := memory.NewRoot(memory.Budget(memory.DefaultLimit()))
	defer memory.Watch(memory.DefaultLimit(), budget)()
	kept := &disk{log: quiet(o.Log), account: budget}
	identity := &runIdentity{script: o.Pipeline}
	defer identity.release()
	w := worker.New(worker.Options{
		ID: "local", Log: quiet(o.Log), Blobs: memblob.New(memblob.Options{}), Clock: time.Now, Reporter: r,
		OpenAccount: func(pipeline string) *memory.Account { return budget.Child(memory.Pipeline, pipeline, 0) },
		NewState: func(at jobgraph.Backend, so state.Options) (state.Backend, error) {
			b, err := o.StateBackend.Open(so, func() (state.Backend, error) { return kept.open(at, so) })
			return left.watch(so.Descriptors, b), err
		},
		NewOperator: func(kind string) (operator.Operator, error) {
			switch kind {
			case source.Kind:
				return &eitherSource{lines: &lineSource{read: &in, open: func(name string) (io.ReadCloser, error) { return inputs[name]() }}, given: inputs, identity: identity}, nil
			case sink.Kind:
				lines := lineSink{mu: &writing, written: &out, begun: begun, errors: &unclosed, write: func(id string, line []byte) error { return o.Write(sinkName(id), line) }}
				return &eitherSink{Operator: new(lines), deadLetters: new(lines), writesFiles: o.WriteFiles && p.isSQL}, nil
			case remote.Kind:
				return remote.New(udf.Deps{Modules: p.modules}), nil
			}
			return p.newOperator(kind, quiet(o.Log), nil, udf.ResidentIfLong)
		},
	})
	defer func() {
		w.Close()
		left.tell(quiet(o.Log), true)
		err = errors.Join(err, kept.close())
	}()
	if err := w.Start(worker.Start{Pipeline: p.file.Name.Value, UID: localUID, Attempt: 1, Graph: plan.Graph, Ephemeral: true, Bounded: len(endless) == 0}); err != nil {
		return err
	}
	tasks := w.Job(localUID).Tasks()
	if o.Profile != nil {
		stop, err := runtime.StartProfile(tasks, "")
		if err != nil {
			return err
		}
		defer func() { o.Profile(stop()) }()
	}
	retries := retryLog{log: quiet(o.Log), tasks: tasks, logged: map[*operator.Meter]bool{}}
	err = r.wait(ctx, newSettling(tasks), func() {
		retries.update()
		if o.Progress != nil {
			o.Progress(in.Load(), out.Load())
		}
	})
	if err != nil {
		return err
	}
	return checkRejections(tasks)
}

// endlessSources returns the IDs of a run's sources that do not end.
func endlessSources(g *jobgraph.Graph, inputs map[string]Input) (ids []string) {
	for _, op := range g.Operators() {
		if op.Kind == source.Kind && inputs[op.ID] == nil && !sourcebound.IsBounded(op) {
			ids = append(ids, op.ID)
		}
	}
	return ids
}

// checkBroadcastInputs rejects an endless source of broadcast rows. Without barriers, only the end of a broadcast input tells a
// function that it has the whole backlog.
func checkBroadcastInputs(g *jobgraph.Graph, endless []string) error {
	loaders, _ := registry.BroadcastLoaders(g, func(string) bool { return false })
	for _, id := range endless {
		if loaders[id] {
			return problem.Hint(fmt.Errorf("cannot wait for the backlog of broadcast source %s, because it is unbounded and a local run takes no checkpoints", id),
				"add --input %s=FILE, make the source bounded, or run the pipeline with weir dev", id)
		}
	}
	return nil
}

const localUID = "local"

// reporter waits for the end of a run.
type reporter struct {
	ended  chan struct{} // closed when every task has seen the end
	failed chan error
}

func (r *reporter) wait(ctx context.Context, s *settling, tell func()) error {
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	defer tell()
	for {
		select {
		case <-r.ended:
			return nil
		case err := <-r.failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-look.C:
			if !s.look() {
				look.Stop()
			}
		case <-tick.C:
			tell()
		}
	}
}

func (r *reporter) Running(string, uint64)               {}
func (r *reporter) Acknowledged(worker.Ack)              {}
func (r *reporter) Stuck(string, uint64, uint64, string) {}
func (r *reporter) Published(string, uint64, uint64)     {}
func (r *reporter) Ended(string, uint64)                 { close(r.ended) }
func (r *reporter) Failed(f worker.Failure)              { r.failed <- f.Err }
