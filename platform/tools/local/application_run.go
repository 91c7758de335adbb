package local

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/pipelinefile/projectfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxDeliveries limits the batches that one input causes, because pipelines can form a cycle through topics.
const maxDeliveries = 1_000_000

// applicationRun is one test of an application. All pipelines run in the caller's goroutine. Rows pass between them as JSON, and
// each input has had all of its effects before the next one is read.
type applicationRun struct {
	pipelines []*test
	inputs    map[string][]*testSource // by the names that a test can use
	lookups   map[string]*rowSet       // by the name of the external table
	results   map[string]*rowSet       // by the name of the view, sink or topic
	readers   map[channel][]*testSource
	writers   map[channel][]*test
	sources   map[*test][]*testSource
	pending   []*testSource // the sources with changes to emit
}

// channel is a topic or a materialized view.
type channel struct {
	name   string
	isView bool
}

// Run runs a test with empty state. It returns the first differences from the expected rows, or an empty string.
func (a *Application) Run(ctx context.Context, t *projectfile.Test) (diff string, err error) {
	r := &applicationRun{
		inputs: map[string][]*testSource{}, lookups: map[string]*rowSet{}, results: map[string]*rowSet{deadLettersResult: newRowSet(nil)},
		readers: map[channel][]*testSource{}, writers: map[channel][]*test{}, sources: map[*test][]*testSource{},
	}
	defer func() {
		for _, p := range r.pipelines {
			err = errors.Join(err, p.direct.Close())
		}
	}()
	all, err := a.pipelinesFor(t)
	if err != nil {
		return "", err
	}
	for _, p := range all {
		if err := r.start(ctx, p, TestOptions{Log: a.log}); err != nil {
			return "", fmt.Errorf("pipeline %s: %w", p.file.Name.Value, err)
		}
	}
	for i := range t.Steps {
		if err := r.step(&t.Steps[i]); err != nil {
			return "", fmt.Errorf("step %d: %w", i+1, err)
		}
		if diff, err := r.compare(t, i); diff != "" || err != nil {
			return diff, err
		}
	}
	return "", nil
}

// pipelinesFor returns the pipelines of the project, and one for each plain view whose rows a test expects.
func (a *Application) pipelinesFor(t *projectfile.Test) ([]plannedPipeline, error) {
	all, added := slices.Clone(a.pipelines), map[string]bool{}
	for _, s := range t.Steps {
		for _, table := range s.Expect {
			if d := a.definitions[catalog.ObjectOf(catalog.ObjectTable, table.Name)]; d.View && !added[table.Name] {
				p, err := a.planView(d)
				if err != nil {
					return nil, err
				}
				all, added[table.Name] = append(all, p), true
			}
		}
	}
	return all, nil
}

func (r *applicationRun) start(ctx context.Context, p plannedPipeline, o TestOptions) (err error) {
	t := &test{project: p.project, options: o, graph: p.graph, clock: epoch}
	services := t.services()
	others := services.NewOperator
	services.NewOperator = func(kind string) (operator.Operator, error) {
		switch kind {
		case sink.Kind, view.Kind:
			return &recorder{rowSink: rowSink{test: t}, run: r, isView: kind == view.Kind}, nil
		case view.MirrorKind:
			return &forwarder{}, nil
		case lookupjoin.Kind:
			return lookupjoin.New(lookupjoin.Deps{Open: r.openLookup}), nil
		}
		return others(kind)
	}
	if t.direct, err = runtime.NewDirect(ctx, runtime.Job{Pipeline: p.file.Name.Value, PipelineUID: "test", Attempt: 1}, p.graph, services); err != nil {
		return err
	}
	r.pipelines = append(r.pipelines, t)
	return r.openSources(t)
}

func (r *applicationRun) step(s *projectfile.Step) error {
	if !s.Clock.IsZero() {
		if err := r.inOrder(func(t *test) error { return t.advance(s.Clock.Time) }); err != nil {
			return err
		}
	}
	for _, response := range s.Responses {
		if err := r.addResponse(response); err != nil {
			return err
		}
	}
	for i, tables := range []projectfile.Tables{s.Insert, s.Delete} {
		for _, table := range tables {
			for _, row := range table.Rows {
				if err := r.supply(table.Name, change{string(row), i == 1}); err != nil {
					return fmt.Errorf("line %d: %w", table.Line, err)
				}
			}
		}
	}
	return r.inOrder(func(t *test) error {
		for _, source := range r.sources[t] {
			if err := source.passTime(s.Watermark.Time); err != nil {
				return err
			}
		}
		return nil
	})
}

// addResponse gives a response to every pipeline that has its endpoint.
func (r *applicationRun) addResponse(response []byte) error {
	var known []string
	for _, t := range r.pipelines {
		known = append(known, t.endpointNames()...)
	}
	for _, t := range r.pipelines {
		if err := t.stubs.add(response, known); err != nil {
			return err
		}
	}
	return nil
}

// supply gives a change from a test to the sources and lookups with a name.
func (r *applicationRun) supply(name string, c change) error {
	sources, lookup := r.inputs[name], r.lookups[name]
	if len(sources) == 0 && lookup == nil {
		names := slices.Concat(slices.Collect(maps.Keys(r.inputs)), slices.Collect(maps.Keys(r.lookups)))
		slices.Sort(names)
		return fmt.Errorf("no pipeline reads a topic or table named %q; %s", name, nearest.Suggest(name, slices.Compact(names)))
	}
	if lookup != nil {
		lookup.apply(c)
	} else if c.retracts && !slices.ContainsFunc(sources, (*testSource).isChangelog) {
		return fmt.Errorf("cannot delete from %s, which is append-only", name)
	}
	if topic := r.results[name]; topic != nil && len(sources) > 0 && sources[0].from.name == name {
		topic.apply(c)
	}
	for _, s := range sources {
		r.enqueue(s, c)
	}
	return r.settle()
}

func (r *applicationRun) enqueue(s *testSource, c change) {
	if s.changes = append(s.changes, c); len(s.changes) == 1 {
		r.pending = append(r.pending, s)
	}
}

// settle runs the pipelines until no source has a pending change.
func (r *applicationRun) settle() error {
	for n := 0; len(r.pending) > 0; n++ {
		s := r.pending[0]
		if r.pending = r.pending[1:]; n == maxDeliveries {
			return fmt.Errorf("the pipelines keep passing rows to each other through %s", s.from.name)
		}
		if err := s.emit(); err != nil {
			return fmt.Errorf("pipeline %s: %w", s.pipeline.file.Name.Value, err)
		}
	}
	return nil
}

// inOrder moves the time of each pipeline after it has received the resulting rows of its upstream pipelines.
func (r *applicationRun) inOrder(move func(*test) error) error {
	visited := map[*test]bool{}
	var visit func([]*test) error
	visit = func(pipelines []*test) error {
		for _, t := range pipelines {
			if visited[t] {
				continue
			}
			visited[t] = true
			for _, s := range r.sources[t] {
				if err := visit(r.writers[s.from]); err != nil {
					return err
				}
			}
			if err := move(t); err != nil {
				return fmt.Errorf("pipeline %s: %w", t.file.Name.Value, err)
			}
			if err := r.settle(); err != nil {
				return err
			}
		}
		return nil
	}
	return visit(r.pipelines)
}
