package udf

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// keeper is the mode that handles the rows of a function's broadcast inputs. See broadcast.go.
type keeper struct {
	driver
	initialLoad
	r       *runner
	changes *batch.Builder
	bytes   int // of changes
	room    int // the number of bytes that the current call may write
}

// initialLoad tracks the first read of the broadcast inputs, for which the function's rows wait.
type initialLoad struct {
	whole bool  // the copies have received the complete initial state
	until int64 // the end of HeadStart in processing time
	ended int   // the number of inputs that have ended
}

func (k *keeper) open(s setup) (err error) {
	f := s.function
	if !hasBroadcastInputs(f) {
		return fmt.Errorf("function %s has no broadcast input", f.Name)
	}
	p := part{sig: f.BroadcastSignature(), states: f.BroadcastState, from: f.PlainInputs(), to: len(f.Inputs), deadLetters: 1}
	p.operatorInputs = p.to - p.from
	if k.r, err = newPartRunner(s, p); err != nil {
		return err
	}
	k.changes = batch.NewBuilder(ChangeSchema)
	k.r.hooks.calls, k.r.hooks.storage = k, keeperStorage{k.r.hooks.storage, k}
	if err := k.start(k.r); err != nil || s.hotSwap { // in a hot swap, the copies are already up to date
		return err
	}
	k.until = k.ctx.Clock() + HeadStart.Microseconds()
	if len(k.ctx.Restored) == 0 { // a checkpoint that included the operator has at least one item for it
		return nil
	}
	return k.sendRestored()
}

// sendRestored sends the whole state to the copies.
func (k *keeper) sendRestored() error {
	r, slot := k.r, ownKey(k.ctx.State, nil)[0]
	for id := range r.function.BroadcastState {
		for sub, value := range k.ctx.State.Scan(slot, state.ID(id), nil) {
			r.numbered.begin()
			k.add(id, present(sub), present(r.numbered.own(state.ID(id), value)))
			if k.bytes < changeBytes {
				continue
			}
			if err := k.send(); err != nil {
				return err
			}
		}
	}
	return k.release()
}

func (k *keeper) Timers(clockMicros int64) error {
	switch {
	case k.whole || clockMicros < k.until:
	case k.ctx.LoadsBroadcast:
		k.ctx.Checkpoints.Request(operator.CheckpointRequest{After: k.ctx.RestoredFrom, Urgent: true})
	default:
		return k.release()
	}
	return nil
}

// Barrier ends the initial load. The barrier follows the backlog, and can be queued after rows that wait for it.
func (k *keeper) Barrier(b element.Barrier) (operator.Snapshot, error) {
	if err := k.r.endTrial(); err != nil {
		return operator.Snapshot{}, err
	}
	if err := k.release(); err != nil {
		return operator.Snapshot{}, err
	}
	return k.driver.Barrier(b)
}

func (k *keeper) EndOfInput(int) error {
	if k.ended++; k.ended < len(k.r.inputs) {
		return nil
	}
	return k.release()
}

func (k *keeper) handOver() handover {
	h := k.driver.handOver()
	h.initialLoad = k.initialLoad
	return h
}

func (k *keeper) takeOver(h handover) {
	k.driver.takeOver(h)
	k.initialLoad = h.initialLoad
}

// begin implements callHandler. It makes the single key of the broadcast states the key of the call.
func (k *keeper) begin() {
	k.r.table.Slots = ownKey(k.ctx.State, k.r.table.Slots[:0])
	k.room = max(0, MaxBroadcastBytes-int(k.ctx.State.Stats().StateBytes))
}

func (k *keeper) finish(c causes) (result, error) {
	if err := k.r.applyState(); err != nil {
		return result{}, err
	}
	if err := k.forward(k.r.effects.Consumed); err != nil {
		return result{}, err
	}
	return k.r.deliver(c, nil)
}

func (*keeper) end() {}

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

// forward sends the writes of a call's consumed causes.
func (k *keeper) forward(consumed int) error {
	h := &k.r.hosted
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

// release releases the function's rows that are waiting for the initial broadcast state.
func (k *keeper) release() error {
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
	return k.ctx.Output.Emit(0, k.changes.Finish("", 0))
}

// keeperStorage makes broadcast state writable, and keyed state unavailable.
type keeperStorage struct {
	storage
	k *keeper
}

func (s keeperStorage) locate(number, slot uint32, write bool) (hostedPlace, error) {
	switch sig := s.k.r.sig; {
	case write && number == abi.JournalState:
		return hostedPlace{}, errors.New("the handler of a broadcast input cannot await endpoints")
	case slot != abi.BroadcastSlot:
		return hostedPlace{}, fmt.Errorf("cannot access the state for key index %d in function %s: rows from a broadcast input have no key, so keyed state is not available", slot, sig.Name)
	case int(number) >= len(sig.States):
		return s.storage.locate(number, slot, write) // which reports the error
	}
	return hostedPlace{state.ID(number), 0}, nil
}

func (s keeperStorage) admit(w hostedWrite, size int) error {
	if w.op == opPut && s.k.room < MaxHostedBytes && size > s.k.room {
		return fmt.Errorf("the broadcast state of function %s would exceed the limit of %d MiB: delete obsolete entries", s.k.r.sig.Name, MaxBroadcastBytes>>20)
	}
	return nil
}
