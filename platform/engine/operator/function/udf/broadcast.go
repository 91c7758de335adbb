package udf

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
)

// One operator, the keeper, handles the rows of a function's broadcast inputs. It runs in a stage with one task, so the
// rows have one order and one outcome, whatever a handler does. Their writes are stored in the keeper's state, under a key
// without columns, and are forwarded to all tasks of the function, each of which keeps a copy in memory.
//
//	rules --> keeper ==changes==> function, function, …  <--by key-- payments
//
// A barrier follows the same changes in every task. The keeper's snapshot therefore covers all copies, which have no
// snapshot of their own: a restored keeper first sends its entire state, whatever the current parallelism. See ADR 32.

// MaxBroadcastBytes is the maximum total size of a function's broadcast states. Every task holds
// them in memory and receives them again at each restart.
const MaxBroadcastBytes = 64 << 20

// HeadStart is the maximum time for which a function's rows wait for the first read of its
// broadcast inputs.
const HeadStart = time.Second

// ChangeSchema is the schema of the broadcast state changes that are sent to the replicas. A change
// sets or deletes an entry, or clears the state if it has no key. The state holds marks the end of
// an atomic group of changes.
var ChangeSchema = schema.MustParse("state:int16,key:binary?,value:binary?")

const (
	changeState = iota
	changeKey
	changeValue
)

const holds = -1

// changeBytes is the approximate size of one batch of changes.
const changeBytes = 1 << 20

// keeper is the part of an operator that handles broadcast inputs.
type keeper struct {
	o       *Operator
	changes *batch.Builder
	bytes   int
	whole   bool  // the copies have received the complete initial state
	until   int64 // the processing time by which they receive it at the latest
	ended   int   // the number of inputs that have ended
}

// open sends the restored state to the copies. A checkpoint that included the operator has at least one item for it. On
// the first start there is none, and the function's rows wait until part of the inputs has been read.
func (k *keeper) open(o *Operator, states []manifest.State) error {
	k.o, k.changes = o, batch.NewBuilder(ChangeSchema)
	if o.follows != nil {
		return nil // the copies are already up to date
	}
	k.until = o.ctx.Clock() + HeadStart.Microseconds()
	if len(o.ctx.Restored) == 0 {
		return nil
	}
	k.resolve()
	for id := range states {
		for sub, value := range o.ctx.State.Scan(o.table.Slots[0], state.ID(id), nil) {
			o.numbered.begin()
			k.add(id, present(sub), present(o.numbered.own(state.ID(id), value)))
			if k.bytes < changeBytes {
				continue
			}
			if err := k.send(); err != nil {
				return err
			}
		}
	}
	return k.begin()
}

// resolve makes the single key of the broadcast states the key of the call.
func (k *keeper) resolve() {
	k.o.table.Slots = ownKey(k.o.ctx.State, k.o.table.Slots[:0])
}

// ownKey finds the slot of the key without columns.
func ownKey(b state.Backend, slots []state.Slot) []state.Slot {
	return b.Resolve(state.Keys{Offsets: []int32{0, 0}}, []uint64{key.Hash(nil)}, slots)
}

func (k *keeper) add(id int, sub, value []byte) {
	k.changes.Column(changeState).AppendInt16(int16(id))
	appendNullable(k.changes.Column(changeKey), sub)
	appendNullable(k.changes.Column(changeValue), value)
	k.changes.EndRow(batch.NoTime)
	k.bytes += len(sub) + len(value)
}

func appendNullable(c *frame.ColumnBuilder, b []byte) {
	if b == nil {
		c.AppendNull()
		return
	}
	c.AppendBytes(b)
}

// tell forwards the writes of a call's consumed causes.
func (k *keeper) tell(consumed int) error {
	h := &k.o.hosted
	for i := range h.writes {
		w := &h.writes[i]
		if int(w.cause) >= consumed {
			continue
		}
		switch w.op {
		case opPut:
			k.add(int(w.place.id), present(h.get(w.key)), present(h.get(w.value)))
		case opDelete:
			k.add(int(w.place.id), present(h.get(w.key)), nil)
		case opClear:
			k.add(int(w.place.id), nil, nil)
		}
	}
	if k.changes.Len() == 0 {
		return nil
	}
	return k.send()
}

func present(b []byte) []byte {
	if b == nil {
		return emptyValue
	}
	return b
}

// begin releases the function's rows that are waiting for the initial broadcast state.
func (k *keeper) begin() error {
	if k.whole {
		return nil
	}
	k.whole = true
	return k.send()
}

func (k *keeper) send() error {
	if k.whole {
		k.add(holds, nil, nil)
	}
	k.bytes = 0
	return k.o.ctx.Output.Emit(0, k.changes.Finish("", 0))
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

// States returns the function's states that an operator with this configuration stores.
func (c *Config) States(f *manifest.Function) []manifest.State {
	if c.Broadcast {
		return f.BroadcastState
	}
	return f.State
}

// part returns the part of a function that the operator runs: the inputs in [from, to) and their states.
func (o *Operator) part(f *manifest.Function) (from, to int, states []manifest.State, err error) {
	plain := f.PlainInputs()
	o.broadcast = f.BroadcastState
	if !o.config.Broadcast {
		o.sig = f.Signature()
		if plain < len(f.Inputs) && !o.retained { // an earlier version shares the copies
			o.copies, err = openCopies(f.BroadcastState)
			o.call.Broadcast = versions.Add(1)
		}
		return 0, plain, f.State, err
	}
	if plain == len(f.Inputs) {
		return 0, 0, nil, fmt.Errorf("function %s has no broadcast input", f.Name)
	}
	o.sig, o.keeper = f.BroadcastSignature(), &keeper{}
	return plain, len(f.Inputs), f.BroadcastState, nil
}

// placeBroadcast validates a call's access to broadcast state. It returns false if the access is to keyed state.
func (h *overlay) placeBroadcast(number, slot uint32) (p hostedPlace, is bool, err error) {
	switch o := h.o; {
	case o.keeper != nil && slot != abi.BroadcastSlot:
		return p, true, fmt.Errorf("cannot access the state for key index %d in function %s: rows from a broadcast input have no key, so keyed state is not available", slot, o.sig.Name)
	case slot != abi.BroadcastSlot:
		return p, false, nil
	case o.keeper != nil:
		if int(number) >= len(o.sig.States) {
			break
		}
		return hostedPlace{state.ID(number), 0}, true, nil
	case o.copies != nil && int(number) < len(o.copies.states):
		return hostedPlace{state.ID(number), slot}, true, nil
	}
	return p, true, fmt.Errorf("function %s has no broadcast state %d", h.o.sig.Name, number)
}

// stands returns the backend and the slot that store the contents of p.
func (h *overlay) stands(p hostedPlace) (state.Backend, state.Slot) {
	if p.slot == abi.BroadcastSlot {
		return h.o.copies.stored, h.o.copies.slots[0]
	}
	return h.o.ctx.State, h.o.table.Slots[p.slot]
}

// own converts a stored value to the function's field IDs. Copies already use these IDs.
func (h *overlay) own(p hostedPlace, value []byte) []byte {
	if p.slot == abi.BroadcastSlot {
		return value
	}
	return h.o.numbered.own(p.id, value)
}

// room returns the number of bytes that a call may write.
func (k *keeper) room() int {
	return max(0, min(MaxHostedBytes, MaxBroadcastBytes-int(k.o.ctx.State.Stats().StateBytes)))
}
