// Package workflows reads the workflows of a namespace from the latest checkpoints, so it never wakes a pipeline.
package workflows

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/function/workflow"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	maxCachedGraphs = 10_000
	// maxStaleReads limits the consecutive checkpoints that are deleted before one address has been read from them.
	maxStaleReads = 5
)

// Reader reads workflows.
type Reader struct {
	Pipelines *pipelines.Service
	State     *statereader.Service

	mu    sync.Mutex
	types map[catalog.Digest][]Type // by job graph
}

// Type is a function type that is a workflow.
type Type struct {
	Name    string
	Signals []string
	// HasRuns is false if its module declares ABI 1.5.
	HasRuns bool
}

// Workflow is a run or a suspended handler.
type Workflow struct {
	*workflow.Description
	Address  functions.Address
	Pipeline string
}

// Types returns the workflows of a pipeline.
func (r *Reader) Types(ctx context.Context, p *catalog.Pipeline) ([]Type, error) {
	r.mu.Lock()
	types, ok := r.types[p.Current.Graph]
	r.mu.Unlock()
	if ok {
		return types, nil
	}
	graph, err := r.Pipelines.Graph(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, c := range physical.Nodes[udf.Config](graph) {
		if c.Workflow {
			types = append(types, Type{c.Address, c.Signals, len(c.Workflows) > 0})
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.types == nil || len(r.types) == maxCachedGraphs {
		r.types = map[catalog.Digest][]Type{}
	}
	r.types[p.Current.Graph] = types
	return types, nil
}

// Selection selects workflows of a pipeline. Empty fields select all.
type Selection struct {
	Type, ID string
	// LastSteps is the length of the timelines.
	LastSteps int
}

// Each visits the selected workflows. Each address is read from one checkpoint, but a long scan can use several.
func (r *Reader) Each(ctx context.Context, p *catalog.Pipeline, selection Selection, visit func(Workflow) error) error {
	types, err := r.Types(ctx, p)
	for _, t := range types {
		if selection.Type != "" && selection.Type != t.Name {
			continue
		}
		s := scan{Selection: selection, pipeline: p, visit: visit, now: r.Pipelines.Options.Clock().UnixMicro(), last: math.MaxUint64}
		if s.Type = t.Name; s.ID != "" {
			s.hash = functions.Address{ID: s.ID}.Hash()
			s.last = s.hash
		}
		if err := s.run(ctx, r.State); err != nil {
			return fmt.Errorf("read the workflows of type %s: %w", t.Name, err)
		}
	}
	return err
}

// EachIn is like Each for all pipelines of a namespace.
func (r *Reader) EachIn(ctx context.Context, namespace string, selection Selection, visit func(Workflow) error) error {
	for p := range r.Pipelines.Catalog().Pipelines(namespace) {
		if err := r.Each(ctx, p, selection, visit); err != nil {
			return err
		}
	}
	return nil
}

// scan groups the entries of one type by address.
type scan struct {
	Selection
	pipeline *catalog.Pipeline
	visit    func(Workflow) error
	now      int64

	hash, last uint64 // of the current address, and of the last one
	key        []byte
	inspector  workflow.Inspector
}

func (s *scan) run(ctx context.Context, entries *statereader.Service) error {
	for stale := 0; ; stale++ {
		first := s.hash
		s.key = nil
		switch err := entries.Entries(ctx, s.pipeline.UID, s.Type, first, s.last, func(e state.Entry) error { return cmp.Or(ctx.Err(), s.add(&e)) }); {
		case err == nil:
			return s.flush()
		case !errors.Is(err, catalog.ErrStale) || stale == maxStaleReads:
			return err
		case s.hash != first:
			stale = 0
		}
	}
}

func (s *scan) add(e *state.Entry) error {
	if !bytes.Equal(e.Key, s.key) {
		if err := s.flush(); err != nil {
			return err
		}
		s.hash, s.key, s.inspector = e.Hash, append(s.key[:0], e.Key...), workflow.Inspector{LastSteps: s.LastSteps}
	}
	s.inspector.Add(e)
	return nil
}

func (s *scan) flush() error {
	if len(s.key) == 0 || s.ID != "" && s.ID != string(s.key[1:]) {
		return nil
	}
	address := functions.Address{Type: s.Type, ID: string(s.key[1:])} // a canonical key is a tag byte followed by the ID
	found, err := s.inspector.Describe(address)
	if err != nil {
		return fmt.Errorf("cannot decode the state of %s: %w", address, err)
	}
	for _, d := range found {
		if r := d.Run; r != nil && r.Ended() && r.Due <= s.now { // the checkpoint can precede its deletion
			continue
		}
		if err := s.visit(Workflow{d, address, s.pipeline.Name}); err != nil {
			return err
		}
	}
	return nil
}
