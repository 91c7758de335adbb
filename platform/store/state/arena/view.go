package arena

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/store/state"
)

// walkSlots bounds how many slots a Walk looks at: many may be free.
const walkSlots = 1 << 16

// Walk visits keys in the order of their slots, which stay theirs as long as they
// hold something.
func (b *Backend) Walk(from state.Place, visit func(state.Slot) bool) state.Place {
	b.endLoading()
	to := min(uint64(b.slots.count), from.At+walkSlots)
	for s := from.At; s < to; s++ {
		if rec := b.slots.at(uint32(s)); rec.flags&flagUsed != 0 && b.isLive(uint32(s), rec) && !visit(state.Slot(s)) {
			return state.Place{At: s + 1}
		}
	}
	return state.Place{At: to, End: to >= uint64(b.slots.count)}
}

// byName are the numbers of states in the order of their names.
func byName(states []state.Descriptor) []state.ID {
	order := make([]state.ID, len(states))
	for i := range order {
		order[i] = state.ID(i)
	}
	slices.SortFunc(order, func(x, y state.ID) int { return strings.Compare(states[x].Name, states[y].Name) })
	return order
}

// View yields what a key holds. It touches nothing: no time to live begins anew.
func (b *Backend) View(s state.Slot, after state.Mark) iter.Seq[state.Entry] {
	return func(yield func(state.Entry) bool) {
		key, hash := b.Key(s)
		if after.State == "" || after.State == state.TimerState {
			if !b.viewTimers(s, after.Sub, state.Entry{Hash: hash, State: state.TimerState, Key: key}, yield) {
				return
			}
			after = state.Mark{}
		}
		for _, id := range b.order {
			d, seen := &b.states[id], []byte(nil)
			switch c := strings.Compare(d.Name, after.State); {
			case c < 0 || c == 0 && d.Form == state.Single:
				continue
			case c == 0:
				seen = after.Sub
			}
			if !b.viewState(s, id, seen, state.Entry{Hash: hash, State: d.Name, Key: key}, yield) {
				return
			}
		}
	}
}

// viewState yields a state of a key behind an entry; false if no more is wanted.
func (b *Backend) viewState(s state.Slot, id state.ID, after []byte, e state.Entry, yield func(state.Entry) bool) bool {
	d, r := &b.states[id], *b.slots.cell(uint32(s), id)
	if r == 0 {
		return true
	}
	if d.Form == state.Single {
		if b.expired(d, singleHead, r) {
			return true
		}
		c := b.mem.cell(r)
		if d.ttlMicros > 0 {
			e.Expires = cellExpiry(c, singleHead)
		}
		e.Value = c[d.headBytes : d.headBytes+cellLength(c)]
		return yield(e)
	}
	if c := b.Collection(s, id); c != nil {
		for entry := range entriesOf(c, after) {
			if e.Sub, e.Value, e.Expires = entry.Sub, entry.Value, entry.Expires; !yield(e) {
				return false
			}
		}
		return true
	}
	more := true
	b.ascend(uint32(s), id, after, func(item entryItem) bool {
		if item.slot != uint32(s) {
			return false
		}
		c := b.mem.cell(item.cell)
		if b.expired(d, entryHead, item.cell) || after != nil && bytes.Equal(entryKey(c), after) {
			return true
		}
		if d.ttlMicros > 0 {
			e.Expires = cellExpiry(c, entryHead)
		}
		e.Sub, e.Value = entryKey(c), entryValue(c)
		more = yield(e)
		return more
	})
	return more
}

// viewTimers yields a key's timers behind one; false if no more is wanted.
func (b *Backend) viewTimers(s state.Slot, after []byte, e state.Entry, yield func(state.Entry) bool) bool {
	rec := b.slots.at(uint32(s))
	if rec.timers == 0 {
		return true
	}
	from := state.Timer{Kind: state.EventTime, Time: minTime}
	if after != nil {
		from, _ = state.ParseTimerSub(after) // what is no timer comes before all
	}
	more := true
	give := func(t state.Timer) bool {
		if after != nil && compareTimers(t, from) <= 0 {
			return true
		}
		e.Sub = state.AppendTimerSub(nil, t)
		more = yield(e)
		return more
	}
	for kind := max(from.Kind, state.EventTime); more && kind <= state.ProcessingTime; kind++ {
		h := b.timerHead(rec, kind)
		if h.count() == 0 || !give(state.Timer{Kind: kind, Name: h.name(), Time: h.time()}) {
			continue
		}
		first := restTimer{slot: uint32(s), kind: kind, time: minTime}
		if kind == from.Kind {
			first.time, first.name = from.Time, from.Name
		}
		b.timers.rest.Ascend(first, func(item restTimer) bool {
			return item.slot == uint32(s) && item.kind == kind && give(state.Timer{Kind: kind, Name: item.name, Time: item.time})
		})
	}
	return more
}

func compareTimers(x, y state.Timer) int {
	return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Time, y.Time), cmp.Compare(x.Name, y.Name))
}
