package epoch

import (
	"cmp"
	"maps"
	"slices"
)

// MaxInFlight is the maximum number of open epochs per reader.
const MaxInFlight = 4

// Reader selects the cuts of a pipeline or a query.
type Reader[C Checkpoint[C]] struct {
	set      *Set[C]
	pipeline string
	inputs   []string
	members  Graph
	order    []string    // the members, each after its inputs
	own      []*epoch[C] // oldest first
	last     Cut[C]      // the result of Next, with the entries of all members
	since    uint64      // the number of the newest epoch that predates the reader
}

// NewReader returns a reader of inputs, whose ancestors are in g. If pipeline is not empty, the reader feeds that pipeline,
// and serves the epochs of which it is a member.
func (s *Set[C]) NewReader(pipeline string, inputs []string, g Graph) *Reader[C] {
	r := &Reader[C]{set: s, pipeline: pipeline, inputs: inputs, members: g.Members(inputs), since: s.opened}
	r.order, _ = r.members.closure(slices.Sorted(maps.Keys(r.members)))
	return r
}

// Release closes the reader's epochs. The reader remains usable.
func (r *Reader[C]) Release() {
	for _, e := range r.own {
		r.set.release(e)
	}
	r.own = nil
}

// Behind returns the members whose latest checkpoints do not reflect those of their inputs, each after its inputs.
func (r *Reader[C]) Behind() []string {
	return slices.DeleteFunc(slices.Clone(r.order), func(p string) bool { return r.set.matches(p, r.members[p], r.set.latest) })
}

// Laggard returns a member for which the reader waits, or an empty string.
func (r *Reader[C]) Laggard() string {
	for _, p := range r.order {
		if r.set.Awaits(p) && (len(r.own) == 0 || !r.own[0].has(p)) {
			return p
		}
	}
	return ""
}

// Once returns a cut that is no older than the reader, or nil if the caller has to wait. Concurrent readers share an epoch,
// so that many queries do not make a slow member commit many times.
func (r *Reader[C]) Once() Cut[C] {
	if len(r.Behind()) == 0 {
		return r.complete(Cut[C]{}, nil)
	}
	if r.dropClosed(); len(r.own) == 0 && !r.join() || !r.own[0].complete() {
		return nil
	}
	return r.complete(maps.Clone(r.own[0].entries), nil)
}

// join finds or opens a shared epoch. It returns false while an older one is in flight.
func (r *Reader[C]) join() bool {
	for _, e := range r.set.open[r.order[0]] {
		switch {
		case !e.shared || !e.members.Equal(r.members):
		case e.number > r.since:
			e.readers++
			r.own = append(r.own, e)
			return true
		case !e.complete():
			return false
		}
	}
	r.own = append(r.own, r.set.begin(r.members, true))
	return true
}

func (r *Reader[C]) dropClosed() {
	r.own = slices.DeleteFunc(r.own, func(e *epoch[C]) bool { return e.readers == 0 })
}

// Next returns the cut to which the reader must move, or nil if the caller has to wait. The cut can equal the previous one.
func (r *Reader[C]) Next() Cut[C] {
	if r.dropClosed(); r.needsEpoch() {
		r.own = append(r.own, r.set.begin(r.members, false))
	}
	queue := r.queue()
	var cut Cut[C]
	for ; len(r.own) > 0 && queue[0] == r.own[0] && queue[0].complete(); queue = queue[1:] {
		cut, r.own = maps.Clone(queue[0].entries), r.own[1:]
		r.set.release(queue[0])
	}
	switch {
	case cut != nil:
	case len(queue) == 0 && len(r.members) > 0:
		return r.last
	case len(queue) == 0:
		cut = Cut[C]{}
	case !slices.Contains(r.own, queue[0]) && queue[0].hasAll(queue[0].members[r.pipeline]):
		cut = maps.Clone(queue[0].entries)
	default:
		return nil
	}
	r.last = r.complete(cut, queue)
	return r.last
}

// queue returns the reader's own epochs and the epochs that wait for its pipeline, oldest first.
func (r *Reader[C]) queue() []*epoch[C] {
	for _, e := range slices.Clone(r.set.open[r.pipeline]) {
		if !e.has(r.pipeline) && !r.canServe(e) {
			r.set.close(e)
		}
	}
	queue := slices.Clone(r.own)
	for _, e := range r.set.open[r.pipeline] {
		if !e.has(r.pipeline) {
			queue = append(queue, e)
		}
	}
	slices.SortFunc(queue, func(a, b *epoch[C]) int { return cmp.Compare(a.number, b.number) })
	return queue
}

// canServe returns false for an epoch that was opened with other dependencies than the reader's.
func (r *Reader[C]) canServe(e *epoch[C]) bool {
	return !slices.ContainsFunc(e.members[r.pipeline], func(p string) bool { return !slices.Contains(r.inputs, p) }) &&
		!slices.ContainsFunc(r.order, func(p string) bool { return !e.members.has(p) })
}

// complete adds the inputs that are not members to a cut, without overtaking an epoch in the queue. It returns nil if an
// input has been forgotten.
func (r *Reader[C]) complete(cut Cut[C], queue []*epoch[C]) Cut[C] {
	for _, p := range r.inputs {
		if _, ok := cut[p]; ok {
			continue
		}
		from := r.set.latest
		if i := slices.IndexFunc(queue, func(e *epoch[C]) bool { return e.has(p) }); i >= 0 {
			from = queue[i].entries
		}
		c, known := from[p]
		if !known {
			return nil
		}
		cut[p] = c
	}
	return cut
}

// needsEpoch reports whether a new epoch would contain newer checkpoints. The next epoch opens only when the first layer of
// members has committed the previous one, so that epochs do not queue up in front of a slow member.
func (r *Reader[C]) needsEpoch() bool {
	if len(r.members) == 0 || len(r.own) >= MaxInFlight {
		return false
	}
	if len(r.own) == 0 {
		moved := func(p string) bool { return r.last[p] != r.set.latest[p] }
		return slices.ContainsFunc(r.order, moved) || slices.ContainsFunc(r.inputs, moved)
	}
	newest, moved := r.own[len(r.own)-1], false
	for p, inputs := range r.members {
		if !newest.has(p) && !slices.ContainsFunc(inputs, func(input string) bool { return len(r.members[input]) > 0 }) {
			return false
		}
		moved = moved || len(inputs) == 0 && newest.entries[p] != r.set.latest[p]
	}
	return moved
}
