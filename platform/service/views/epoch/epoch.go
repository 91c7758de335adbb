// Package epoch decides at which checkpoints pipelines and queries read the views of other pipelines. The latest
// checkpoints of two pipelines can reflect different checkpoints of a common input, and combining them would produce
// results that never existed.
//
// A reader of unrelated pipelines takes the latest checkpoint of each. If several paths lead to one pipeline, the reader
// opens an epoch instead, which fixes that pipeline's checkpoint. Each pipeline on the paths, a member, then receives
// exactly the epoch's checkpoints of its inputs, and nothing newer until it has committed them. That commit is its entry.
//
// Members serve epochs in the order in which they were opened, so no reader moves backward, and the oldest epoch can
// always proceed. A member waits only for its own inputs and its own commit, never for a sibling or a reader.
//
// The package has no clock, goroutines or I/O. The caller serializes all calls.
package epoch

import (
	"maps"
	"slices"
)

// Checkpoint is a committed checkpoint of a pipeline.
type Checkpoint[C any] interface {
	comparable
	// Reflects reports whether the receiver was computed from the rows that an input pipeline has at a checkpoint.
	Reflects(input C) bool
}

// Cut contains one checkpoint per pipeline.
type Cut[C any] map[string]C

// Set contains the open epochs of a cluster, and the latest checkpoint of each pipeline. One lock of the caller must
// guard the set and all of its readers. The set calls notify under that lock, so notify must not block or call back.
//
// Invariants:
//   - A checkpoint becomes a member's entry only if it reflects the entries of all of the member's inputs. An entry is
//     never replaced, so a complete epoch is a consistent cut.
//   - A member receives its entries in the order in which the epochs were opened, so it never has to return to older
//     input.
//   - An epoch stays open until its last reader releases it, a member is forgotten, or a member's dependencies no longer
//     match. Until then, the caller must protect the checkpoints that Entries returns from garbage collection.
type Set[C Checkpoint[C]] struct {
	notify func(pipeline string)
	latest Cut[C]
	open   map[string][]*epoch[C] // by member, oldest first
	opened uint64
}

type epoch[C Checkpoint[C]] struct {
	number  uint64
	members Graph
	order   []string // the members, each after its inputs
	entries Cut[C]
	readers int // 0 if it is closed
	shared  bool
}

func (e *epoch[C]) has(p string) bool {
	_, ok := e.entries[p]
	return ok
}

func (e *epoch[C]) complete() bool { return len(e.entries) == len(e.members) }

// NewSet returns an empty set. It calls notify for each member of an epoch that has changed.
func NewSet[C Checkpoint[C]](notify func(pipeline string)) *Set[C] {
	return &Set[C]{notify: notify, latest: Cut[C]{}, open: map[string][]*epoch[C]{}}
}

// Observe records the latest checkpoint of a pipeline.
func (s *Set[C]) Observe(pipeline string, c C) {
	s.latest[pipeline] = c
	s.fill(pipeline)
}

// Forget closes the epochs of a pipeline that was redefined or deleted. Their readers open new ones.
func (s *Set[C]) Forget(pipeline string) {
	delete(s.latest, pipeline)
	for _, e := range slices.Clone(s.open[pipeline]) {
		s.close(e)
	}
}

// Entries returns the checkpoints of a pipeline that open epochs require.
func (s *Set[C]) Entries(pipeline string) (out []C) {
	for _, e := range s.open[pipeline] {
		if e.has(pipeline) {
			out = append(out, e.entries[pipeline])
		}
	}
	return out
}

// Awaits reports whether an epoch waits for a commit of a pipeline, although its inputs are ready.
func (s *Set[C]) Awaits(pipeline string) bool {
	e := s.pending(pipeline)
	return e != nil && e.hasAll(e.members[pipeline])
}

func (e *epoch[C]) hasAll(pipelines []string) bool {
	return !slices.ContainsFunc(pipelines, func(p string) bool { return !e.has(p) })
}

// pending returns the oldest epoch that lacks the entry of a pipeline, or nil.
func (s *Set[C]) pending(pipeline string) *epoch[C] {
	for _, e := range s.open[pipeline] {
		if !e.has(pipeline) {
			return e
		}
	}
	return nil
}

// fill enters the latest checkpoint of a pipeline in the epochs that it matches, and continues with its readers.
func (s *Set[C]) fill(pipeline string) {
	for e := s.pending(pipeline); e != nil && s.matches(pipeline, e.members[pipeline], e.entries); e = s.pending(pipeline) {
		e.entries[pipeline] = s.latest[pipeline]
		s.changed(e)
	}
}

// matches reports whether the latest checkpoint of a pipeline reflects the checkpoints of its inputs in a cut.
func (s *Set[C]) matches(pipeline string, inputs []string, cut Cut[C]) bool {
	c, known := s.latest[pipeline]
	return known && !slices.ContainsFunc(inputs, func(p string) bool {
		input, ok := cut[p]
		return !ok || !c.Reflects(input)
	})
}

func (s *Set[C]) changed(e *epoch[C]) {
	for _, p := range e.order {
		s.fill(p)
		s.notify(p)
	}
}

func (s *Set[C]) begin(members Graph, shared bool) *epoch[C] {
	s.opened++
	e := &epoch[C]{number: s.opened, members: members, entries: Cut[C]{}, readers: 1, shared: shared}
	e.order, _ = members.closure(slices.Sorted(maps.Keys(members)))
	for _, p := range e.order {
		s.open[p] = append(s.open[p], e)
	}
	s.changed(e)
	return e
}

func (s *Set[C]) release(e *epoch[C]) {
	if e.readers > 1 {
		e.readers--
	} else if e.readers == 1 {
		s.close(e)
	}
}

func (s *Set[C]) close(e *epoch[C]) {
	e.readers = 0
	for _, p := range e.order {
		if s.open[p] = slices.DeleteFunc(s.open[p], func(other *epoch[C]) bool { return other == e }); len(s.open[p]) == 0 {
			delete(s.open, p)
		}
	}
	if !e.complete() {
		s.changed(e)
	}
}
