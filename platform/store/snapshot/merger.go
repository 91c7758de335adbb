package snapshot

import (
	"cmp"

	"github.com/weirstream/weir/platform/store/state"
)

// stream yields the entries of one segment in order.
type stream interface {
	// next moves to the next entry. It returns false at the end and after a failure.
	next() bool
	// skip is like next, but can also skip the remaining entries of the current key and state.
	skip() bool
	// entry always returns the same pointer.
	entry() *state.Entry
	failure() error
}

// merger merges streams. Of equal entries, it yields the newest. A tombstone without Sub also hides the older entries of its
// key and state.
type merger struct {
	heap    []mergeInput
	started bool
	err     error

	cleared    Position // the last tombstone without Sub
	clearedAge int
}

type mergeInput struct {
	hash uint64 // of at; it decides nearly every comparison
	at   *state.Entry
	age  int // higher is newer
	stream
}

func (x *mergeInput) before(y *mergeInput) bool {
	if x.hash != y.hash {
		return x.hash < y.hash
	}
	return x.winsTie(y)
}

func (x *mergeInput) winsTie(y *mergeInput) bool {
	order := Compare(x.at, y.at)
	return order < 0 || order == 0 && x.age > y.age
}

func (m *merger) reset() { m.heap, m.started, m.err, m.clearedAge = m.heap[:0], false, nil, 0 }

// add adds a stream before the first call of next. valid reports whether the stream is at an entry.
func (m *merger) add(s stream, age int, valid bool) {
	if valid {
		m.heap = append(m.heap, mergeInput{s.entry().Hash, s.entry(), age, s})
	} else if m.err == nil {
		m.err = s.failure()
	}
}

// next returns the next entry or tombstone, or nil at the end and after a failure.
func (m *merger) next() *state.Entry {
	switch {
	case !m.started:
		m.started = true
		for i := len(m.heap)/2 - 1; i >= 0; i-- {
			m.down(i)
		}
	case len(m.heap) > 0 && m.err == nil:
		m.advance()
	}
	for len(m.heap) > 0 && m.err == nil {
		top := &m.heap[0]
		if top.age < m.clearedAge && SameCollection(top.at, &m.cleared.Entry) {
			m.moved(0, top.skip())
			continue
		}
		if top.at.Tombstone && top.at.Sub == nil {
			m.cleared.Set(top.at)
			m.clearedAge = top.age
		}
		return top.at
	}
	return nil
}

// advance moves every stream that is at the position of the first one.
func (m *merger) advance() {
	top := &m.heap[0]
	for child := 1; child <= 2; child++ {
		for child < len(m.heap) && m.heap[child].hash == top.hash && Compare(m.heap[child].at, top.at) == 0 {
			m.moved(child, m.heap[child].next())
		}
	}
	m.moved(0, top.next())
}

// moved restores the heap after its root or a child of the root has moved.
func (m *merger) moved(i int, valid bool) {
	if in := &m.heap[i]; valid {
		in.hash = in.at.Hash
	} else {
		m.err = cmp.Or(m.err, in.failure())
		last := len(m.heap) - 1
		*in, m.heap = m.heap[last], m.heap[:last]
	}
	m.down(i)
}

func (m *merger) down(i int) {
	for h, child := m.heap, 2*i+1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && h[child+1].before(&h[child]) {
			child++
		}
		if !h[child].before(&h[i]) {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}
