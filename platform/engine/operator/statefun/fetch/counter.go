package fetch

import (
	"encoding/binary"

	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// A request is known to its server by its address, a number and what it asks for.
// The number comes from a counter in the address's state, so that a function which
// does its work again after a crash gives its requests the same ones.
//
// Counters of addresses that ask no more are forgotten, and yet no number comes
// again: they go at a barrier D, only if they are at most D<<counterBits, and from
// then on whoever has no counter begins at D<<counterBits. Ids of checkpoints grow
// for ever, so all earlier numbers are below. It happens once in KeepCounter, since
// who begins around such a barrier, and does so again after a crash, may get another number.
const counterBits = 20

// itemFloor is the snapshot item with the number at which new counters begin.
const itemFloor = "floor"

// timerForget is the name of the timer by which an address is forgotten.
const timerForget = 1

// restoreFloor takes the highest of all tasks.
func (o *Operator) restoreFloor(items []snapshot.Item) {
	for _, it := range items {
		if it.Kind == itemFloor && len(it.Data) == 1 && len(it.Data[0]) == 8 {
			o.floor = max(o.floor, binary.LittleEndian.Uint64(it.Data[0]))
		}
	}
}

// next gives an address's next number.
func (o *Operator) next(slot state.Slot) uint64 {
	counter := o.ctx.State.Mutable(slot, stateNext, 8)
	number := binary.LittleEndian.Uint64(counter)
	if number == 0 {
		number = o.floor
	}
	binary.LittleEndian.PutUint64(counter, number+1)
	return number
}

// rest notes that an address has no request any more.
func (o *Operator) rest(slot state.Slot) {
	o.ctx.State.DeleteTimer(slot, index)
	hour := KeepCounter.Microseconds()
	o.ctx.State.SetTimer(slot, state.Timer{Kind: state.ProcessingTime, Name: timerForget, Time: (o.ctx.Clock()/hour + 2) * hour})
}

// Timers finds the addresses that can be forgotten at the next barrier.
func (o *Operator) Timers(clock int64) error {
	for {
		if next, ok := o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clock {
			return nil
		}
		var due []state.Firing
		if due = o.ctx.State.Due(state.ProcessingTime, clock, addressesPerStep, due); len(due) == 0 {
			return nil
		}
		for _, f := range due {
			key, hash := o.ctx.State.Key(f.Slot)
			o.resting = append(o.resting, resting{string(key), hash})
		}
	}
}

type resting struct {
	key  string
	hash uint64
}

// forget drops the counters of addresses that have no request.
func (o *Operator) forget(b element.Barrier) {
	limit, dropped := b.ID<<counterBits, false
	for _, r := range o.resting {
		slot := o.slot([]byte(r.key), r.hash)
		counter, ok := o.ctx.State.Get(slot, stateNext)
		switch {
		case !ok || len(counter) != 8 || o.asks(slot):
		case binary.LittleEndian.Uint64(counter) > limit:
			o.rest(slot)
		default:
			o.ctx.State.Clear(slot, stateNext)
			dropped = true
		}
	}
	o.resting = nil
	if dropped {
		o.floor = max(o.floor, limit)
	}
}

// slot finds the state of an address. It holds until the next call.
func (o *Operator) slot(key []byte, hash uint64) state.Slot {
	return o.ctx.State.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{hash}, o.slots[:0])[0]
}

// asks says whether an address has requests.
func (o *Operator) asks(slot state.Slot) bool {
	for range o.ctx.State.Scan(slot, stateRequests, nil) {
		return true
	}
	return false
}
