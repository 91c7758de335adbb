package udf

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
)

// replica wraps the mode of a function that has broadcast inputs. It applies the keeper's changes, which arrive on an
// additional input, and lets the function read them. See broadcast.go.
type replica struct {
	mode
	copies  *copies
	changes int     // the additional input
	current *runner // the one for the function's current version
}

func (p *replica) open(s setup) (err error) {
	if p.copies, err = openCopies(s.function.BroadcastState); err != nil {
		return err
	}
	p.changes = s.function.PlainInputs()
	s.blocked = func() bool { return !p.copies.whole }
	s.adapt = func(r *runner) {
		p.current = cmp.Or(p.current, r)
		r.call.Broadcast, r.hooks.storage = versions.Add(1), &replicaStorage{storage: r.hooks.storage, copies: p.copies}
	}
	return p.mode.open(s)
}

func (p *replica) Process(in int, b *batch.Batch) error {
	if in != p.changes {
		return p.mode.Process(in, b)
	}
	p.current.call.Broadcast = versions.Add(1)
	if err := p.copies.take(b); err != nil {
		return err
	}
	return p.Woken() // restored handlers wait for the state
}

// Watermark ignores the changes, because rules that rarely change would hold back event time.
func (p *replica) Watermark(in int, w element.Watermark) error {
	if in == p.changes {
		return nil
	}
	return p.mode.Watermark(in, w)
}

// Timers waits for complete broadcast state, which their handlers can read.
func (p *replica) Timers(clockMicros int64) error {
	if !p.copies.whole {
		return nil
	}
	return p.mode.Timers(clockMicros)
}

// Status blocks the function's inputs while a group of changes is incomplete.
func (p *replica) Status() operator.Status {
	s := p.mode.Status()
	if !p.copies.whole {
		s.BlockedInputs = p.changes
	}
	return s
}

func (p *replica) Barrier(b element.Barrier) (operator.Snapshot, error) {
	p.copies.settle()
	return p.mode.Barrier(b)
}

func (p *replica) Close() error {
	err := p.mode.Close()
	if p.copies != nil {
		err = errors.Join(err, p.copies.stored.Close())
	}
	return err
}

func (p *replica) handOver() handover {
	h := p.mode.handOver()
	h.copies = p.copies
	return h
}

// takeOver exchanges the copies, so that the previous operator closes the empty ones.
func (p *replica) takeOver(h handover) {
	p.mode.takeOver(h)
	*p.copies, *h.copies = *h.copies, *p.copies
}

// copies holds one task's replica of the broadcast states.
type copies struct {
	states []manifest.State
	stored state.Backend
	slots  []state.Slot // the slot of the key without columns
	whole  bool         // no atomic group of changes is incomplete
}

// versions numbers the contents of copies across the process: an instance that receives the same number sees the same contents.
var versions atomic.Uint64

func openCopies(states []manifest.State) (*copies, error) {
	c := &copies{states: states}
	var options state.Options
	for i := range states {
		options.Descriptors = append(options.Descriptors, state.Descriptor{Name: states[i].Name, Form: state.Entries})
	}
	var err error
	if c.stored, err = backends.Memory(options); err != nil {
		return nil, fmt.Errorf("cannot create the local copies of the broadcast state: %w", err)
	}
	c.slots = ownKey(c.stored, nil)
	return c, nil
}

// take applies changes.
func (c *copies) take(b *batch.Batch) error {
	defer b.Release()
	ids, keys, values := b.Columns[changeState].Int16s(), &b.Columns[changeKey], &b.Columns[changeValue]
	for i := range b.Len() {
		row := b.Row(i)
		id, err := ids[row], error(nil)
		c.whole = id == holds
		switch {
		case c.whole:
		case int(id) >= len(c.states) || id < 0:
			return fmt.Errorf("invalid broadcast state index %d: the function has %d broadcast states", id, len(c.states))
		case keys.Null(row):
			c.stored.Clear(c.slots[0], state.ID(id))
		case values.Null(row):
			c.stored.DeleteEntry(c.slots[0], state.ID(id), keys.BytesAt(row))
		default:
			err = c.stored.PutEntry(c.slots[0], state.ID(id), keys.BytesAt(row), values.BytesAt(row))
		}
		if err != nil {
			return fmt.Errorf("cannot write broadcast state %s: %w", c.states[id].Name, err)
		}
	}
	return nil
}

// settle ends a generation of the backend, which would otherwise retain every change.
func (c *copies) settle() {
	c.stored.Freeze().Release()
	c.slots = ownKey(c.stored, c.slots[:0])
}

// replicaStorage adds read access to the task's copies.
type replicaStorage struct {
	storage
	copies *copies
	cursor state.Cursor
}

func (s *replicaStorage) locate(number, slot uint32, write bool) (hostedPlace, error) {
	switch {
	case slot != abi.BroadcastSlot || int(number) >= len(s.copies.states):
		return s.storage.locate(number, slot, write)
	case write:
		return hostedPlace{}, fmt.Errorf("cannot write broadcast state %s: only rows of broadcast inputs can modify it", s.copies.states[number].Name)
	}
	return hostedPlace{state.ID(number), slot}, nil
}

func (s *replicaStorage) entry(p hostedPlace, key []byte) ([]byte, bool) {
	if p.slot != abi.BroadcastSlot {
		return s.storage.entry(p, key)
	}
	return s.copies.stored.GetEntry(s.copies.slots[0], p.id, key)
}

func (s *replicaStorage) scan(p hostedPlace, after []byte) replay.Entries {
	if p.slot != abi.BroadcastSlot {
		return s.storage.scan(p, after)
	}
	s.cursor.Begin(s.copies.stored, s.copies.slots[0], p.id, after)
	return &s.cursor
}
