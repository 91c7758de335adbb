package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// progressEvery is how often a query reports how much it has read.
const progressEvery = 500 * time.Millisecond

// Job is a planned query, as a controller sends it to a worker.
type Job struct {
	UID       string          `json:"uid"`
	Namespace string          `json:"namespace"`
	Graph     *jobgraph.Graph `json:"graph"`
	Bounded   bool            `json:"bounded,omitempty"`
	Inferred  []string        `json:"inferred,omitempty"` // the topics whose column types were guessed
	// SkipsInvalid is set if the script asks to skip and count the records that cannot be decoded.
	SkipsInvalid bool                 `json:"skips_invalid,omitempty"`
	Sampled      []string             `json:"sampled,omitempty"`    // the sources of declared tables whose column types were guessed
	NonFinite    bool                 `json:"non_finite,omitempty"` // see Service.KeepNonFinite
	Progress     bool                 `json:"progress,omitempty"`
	Limits       catalog.MemoryLimits `json:"limits,omitzero"` // of the namespace
	// Filters contains the filters of undeclared topics, by source.
	Filters map[string]SourceFilter `json:"filters,omitempty"`
	Cutoff  *Cutoff                 `json:"cutoff,omitempty"`
}

// Send receives the results of a query.
type Send = func(*weirv1.RunQueryResponse) error

func (s *Service) newJob(prefix, namespace string, g *jobgraph.Graph) *Job {
	uid := fmt.Sprintf("%s%d.%s", prefix, s.number.Add(1), namespace)
	return &Job{UID: uid, Namespace: namespace, Graph: g, NonFinite: s.nonFinite, Limits: s.options.Limits(namespace)}
}

// withTimeout applies the time limit.
func (s *Service) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.options.Timeout <= 0 {
		return context.WithCancel(ctx)
	}
	exceeded := fmt.Errorf("the query exceeded the time limit of %s: %w", s.options.Timeout, context.DeadlineExceeded)
	return context.WithTimeoutCause(ctx, s.options.Timeout, problem.Hint(exceeded, "raise the server's --query-timeout, or run the query as a pipeline"))
}

// run runs a job on a worker, or in this process if there is none or the job reads tables that only this process has.
func (s *Service) run(ctx context.Context, job *Job, tables *tables, send Send) error {
	if !readsLocalTables(job.Graph) {
		if err := s.options.Dispatch(ctx, job, send); !errors.Is(err, ErrNotStarted) {
			return err
		}
	}
	return s.execute(ctx, job, source.Deps{Open: tables.open}, send)
}

// execute runs a job in this process and sends its rows.
func (s *Service) execute(ctx context.Context, job *Job, sources source.Deps, send Send) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	namespace := s.options.Memory.Namespace(job.Namespace)
	namespace.SetLimits(memory.Limits(job.Limits))
	account := namespace.Child(memory.Query, job.UID, s.options.MemoryLimit)
	defer account.Close()
	account.OnAbort(cancel)
	out := newAnswers(ctx, account)
	out.nonFinite, out.fail, out.sources = job.NonFinite, cancel, sourcesOf(job.Graph)
	out.skipsInvalid = job.SkipsInvalid
	out.inferred, out.sampled, out.filters = job.Inferred, job.Sampled, job.Filters
	if job.Cutoff != nil {
		var err error
		if out.cutoff, err = newCutoffCheck(job.Cutoff); err != nil {
			return err
		}
	}
	end := &ending{ended: make(chan struct{}), cancel: cancel}
	w := worker.New(worker.Options{
		ID: job.UID, Log: s.options.Log, Blobs: memblob.New(memblob.Options{}), Clock: s.options.Clock, Reporter: end, NewState: s.options.NewState,
		SpillDir: s.options.SpillDir, OpenAccount: func(string) *memory.Account { return account },
		NewOperator: func(kind string) (operator.Operator, error) {
			switch kind {
			case sink.Kind:
				return &answer{answers: out}, nil
			case source.Kind:
				return source.New(adHoc(sources)), nil
			}
			return s.options.NewOperator(kind)
		},
	})
	if err := w.Start(worker.Start{Pipeline: catalog.Key(job.Namespace, job.UID), UID: job.UID, Attempt: 1, Graph: job.Graph, Ephemeral: true, Bounded: job.Bounded}); err != nil {
		return err
	}
	// The job stops and frees its memory even while send waits for a client that does not read.
	stopped := make(chan struct{})
	context.AfterFunc(ctx, func() {
		defer close(stopped)
		w.Close()
	})
	err := relay(ctx, job, w.Job(job.UID), out, end.ended, send)
	cancel(nil)
	<-stopped
	return classify(err)
}

// adHoc makes connectors open their sources for an ad hoc query.
func adHoc(deps source.Deps) source.Deps {
	open := deps.Open
	deps.Open = func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
		caller := connector.CallerOf(ctx)
		caller.AdHoc = true
		return open(connector.For(ctx, caller), kind, options, rows)
	}
	return deps
}

// relay sends the rows and the progress of a job until it ends.
func relay(ctx context.Context, job *Job, running *worker.Job, out *answers, ended <-chan struct{}, send Send) error {
	var tick <-chan time.Time // never, without progress
	if job.Progress && running != nil {
		ticker := time.NewTicker(progressEvery)
		defer ticker.Stop()
		tick = ticker.C
	}
	for {
		select {
		case <-tick:
			if err := send(read(running)); err != nil {
				return err
			}
		case p := <-out.portions:
			if err := out.send(p, send); err != nil {
				return err
			}
		case <-ended:
			if err := context.Cause(ctx); err != nil {
				return err
			}
			return out.finish(send)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// limitError is an exceeded memory limit, which callers see as catalog.ErrLimit.
type limitError struct{ error }

func (e limitError) Unwrap() []error { return []error{e.error, catalog.ErrLimit} }

// Hint suggests a fix.
func (limitError) Hint() string {
	return "select fewer or smaller values, or raise the limit named in the error"
}

func classify(err error) error {
	var limit *memory.LimitError
	var pressure *memory.PressureError
	var size *expr.SizeError
	switch {
	case errors.As(err, &limit):
		return limitError{limit} // the generated name of the operator would not help
	case errors.As(err, &pressure), errors.As(err, &size):
		return limitError{err}
	}
	return err
}

// read returns how much the sources of a job have read.
func read(j *worker.Job) *weirv1.RunQueryResponse {
	m := &weirv1.RunQueryResponse{}
	for _, t := range j.Tasks() {
		if stage, meters := t.Stage(), t.Meters(); stage.Operators[0].Kind == source.Kind && len(meters) > 0 {
			m.Read += meters[0].RecordsIn.Load()
			m.Left += meters[0].LagRecords.Load()
		}
	}
	return m
}

// ending waits for the end of a job.
type ending struct {
	ended  chan struct{} // closed when every task has seen the end of its input
	cancel context.CancelCauseFunc
}

func (*ending) Running(string, uint64)               {}
func (*ending) Acknowledged(worker.Ack)              {}
func (*ending) Stuck(string, uint64, uint64, string) {}
func (*ending) Published(string, uint64, uint64)     {}
func (e *ending) Ended(string, uint64)               { close(e.ended) }
func (e *ending) Failed(f worker.Failure)            { e.cancel(f.Err) }
