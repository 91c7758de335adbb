package udf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/wasmhost"
)

// Limits of what one call may do to hosted state.
const (
	MaxHostedWrites = 1 << 16
	MaxHostedBytes  = 16 << 20
)

// overlay serves a guest's imports. Writes to hosted state wait here until the
// call's causes are consumed, so that reads see them and those of a failed
// cause vanish.
type overlay struct {
	o       *Operator
	lists   []bool // by state: a list, else a map
	room    int    // bytes that a call may write
	writes  []hostedWrite
	bytes   []byte // keys and values of writes
	index   hostedIndex
	appends map[hostedPlace]uint64 // list -> elements appended in this call
	page    []scanEntry
	cursor  storedCursor

	writesPerCause, bytesPerCause int // of the last call
}

// most is how many causes a call may have, so that it stays well below the limits if they write as much as the last ones.
func (h *overlay) most() int {
	return min(MaxHostedWrites/2/(h.writesPerCause+1), MaxHostedBytes/2/(h.bytesPerCause+1))
}

type hostedOp uint8

const (
	opPut hostedOp = iota
	opDelete
	opAppend
	opClear
)

// hostedPlace is a hosted state of a key of the call.
type hostedPlace struct {
	id   state.ID
	slot uint32
}

type hostedWrite struct {
	place      hostedPlace
	cause      uint32
	op         hostedOp
	key, value span
}

// span is a piece of overlay.bytes.
type span struct{ from, to int }

// appendedKey marks keys of elements that the backend has not numbered yet:
// they sort behind every number that it gives.
const appendedKey = 1 << 63

func (h *overlay) open(o *Operator, states []manifest.State) {
	h.o, h.room = o, MaxHostedBytes
	for i := range states {
		h.lists = append(h.lists, states[i].Kind == manifest.List)
	}
	h.appends = map[hostedPlace]uint64{}
}

func (h *overlay) begin() {
	if len(h.writes) == 0 {
		return
	}
	h.writes, h.bytes = h.writes[:0], h.bytes[:0]
	h.index.reset()
	clear(h.appends)
}

// apply writes what causes below consumed have done to the backend.
func (h *overlay) apply(consumed int) error {
	if consumed > 0 {
		h.writesPerCause, h.bytesPerCause = len(h.writes)/consumed, len(h.bytes)/consumed
	}
	s := h.o.ctx.State
	for i := range h.writes {
		w := &h.writes[i]
		if int(w.cause) >= consumed {
			continue
		}
		slot := h.o.table.Slots[w.place.slot]
		var err error
		switch w.op {
		case opPut:
			err = s.PutEntry(slot, w.place.id, h.get(w.key), h.o.numbered.stored(w.place.id, h.get(w.value)))
		case opDelete:
			s.DeleteEntry(slot, w.place.id, h.get(w.key))
		case opAppend:
			err = s.AppendEntry(slot, w.place.id, h.o.numbered.stored(w.place.id, h.get(w.value)))
		case opClear:
			s.Clear(slot, w.place.id)
		}
		if err != nil {
			return fmt.Errorf("cannot write state %s: %w", h.o.sig.States[w.place.id].Name, err)
		}
	}
	return nil
}

func (h *overlay) get(s span) []byte { return h.bytes[s.from:s.to] }

func (h *overlay) keep(b []byte) span {
	from := len(h.bytes)
	h.bytes = append(h.bytes, b...)
	return span{from, len(h.bytes)}
}

// place checks a state number and a slot.
func (h *overlay) place(number, slot uint32) (hostedPlace, error) {
	if p, is, err := h.placeBroadcast(number, slot); is {
		return p, err
	}
	sig := h.o.sig
	switch {
	case int(number) >= len(sig.States):
		return hostedPlace{}, fmt.Errorf("state index %d is out of range: function %s declares %d states", number, sig.Name, len(sig.States))
	case sig.States[number].Framed:
		return hostedPlace{}, fmt.Errorf("state %s of function %s cannot be accessed through host calls, because it is passed into each function call (its 'form' is 'framed')", sig.States[number].Name, sig.Name)
	case int(slot) >= len(h.o.table.Slots):
		return hostedPlace{}, fmt.Errorf("key index %d is out of range: the call contains only %d keys", slot, len(h.o.table.Slots))
	}
	return hostedPlace{state.ID(number), slot}, nil
}

func (h *overlay) otherKind(number uint32) error {
	if h.lists[number] {
		return fmt.Errorf("state %s is a list, which supports only append, scan and clear", h.o.sig.States[number].Name)
	}
	return fmt.Errorf("state %s is a map, which does not support append", h.o.sig.States[number].Name)
}

func (h *overlay) write(at wasmhost.Access, number, slot uint32, op hostedOp, key, value []byte) error {
	p, err := h.place(number, slot)
	if err != nil {
		return err
	}
	switch {
	case p.slot == abi.BroadcastSlot:
		return fmt.Errorf("cannot write broadcast state %s: only rows of broadcast inputs can modify it", h.o.copies.states[number].Name)
	case op != opClear && h.lists[number] != (op == opAppend):
		return h.otherKind(number)
	case int(at.Cause) >= h.o.call.CauseCount():
		return fmt.Errorf("cannot write state %s because no row or timer is being processed; the function must first report the index of the current row or timer (see 'progress word' in the ABI specification)", h.o.sig.States[number].Name)
	case h.o.keeper == nil && h.o.call.Slot(int(at.Cause)) != slot:
		return fmt.Errorf("cannot write state %s for key index %d: the current row or timer (index %d) has key index %d", h.o.sig.States[number].Name, slot, at.Cause, h.o.call.Slot(int(at.Cause)))
	case len(h.writes) >= MaxHostedWrites:
		return fmt.Errorf("a single call can write to map or list state at most %d times; the function must return the status 'more' before it reaches this limit", MaxHostedWrites)
	case op == opPut && h.room < MaxHostedBytes && len(h.bytes)+len(key)+len(value) > h.room:
		return fmt.Errorf("the broadcast state of function %s would exceed the limit of %d MiB: delete obsolete entries", h.o.sig.Name, MaxBroadcastBytes>>20)
	case len(h.bytes)+len(key)+len(value) > MaxHostedBytes:
		return fmt.Errorf("a single call can write at most %d bytes to map or list state; the function must return the status 'more' before it reaches this limit", MaxHostedBytes)
	}
	w := hostedWrite{place: p, cause: at.Cause, op: op}
	if op == opAppend {
		var numbered [8]byte
		binary.BigEndian.PutUint64(numbered[:], appendedKey|h.appends[p])
		h.appends[p]++
		w.key = h.keep(numbered[:])
	} else {
		w.key = h.keep(key)
	}
	w.value = h.keep(value)
	h.writes = append(h.writes, w)
	h.index.put(h, len(h.writes)-1)
	return nil
}

// StatePut puts a map entry.
func (h *overlay) StatePut(at wasmhost.Access, number, slot uint32, key, value []byte) error {
	return h.write(at, number, slot, opPut, key, value)
}

// StateDelete removes a map entry.
func (h *overlay) StateDelete(at wasmhost.Access, number, slot uint32, key []byte) error {
	return h.write(at, number, slot, opDelete, key, nil)
}

// StateAppend adds an element to a list.
func (h *overlay) StateAppend(at wasmhost.Access, number, slot uint32, value []byte) error {
	switch {
	case number == abi.JournalState && h.o.replay != nil:
		return h.o.replay.issue(value)
	case number == abi.JournalState && h.o.keeper != nil:
		return errors.New("the handler of a broadcast input cannot await endpoints")
	}
	return h.write(at, number, slot, opAppend, nil, value)
}

// StateClear empties a map or list.
func (h *overlay) StateClear(at wasmhost.Access, number, slot uint32) error {
	return h.write(at, number, slot, opClear, nil, nil)
}

// StateGet reads a map entry: this call's writes first, then the backend.
func (h *overlay) StateGet(_ wasmhost.Access, number, slot uint32, key, dst []byte) (int64, error) {
	value, ok, err := h.lookup(number, slot, key)
	if err != nil {
		return 0, err
	}
	if !ok {
		h.told(-1, nil)
		return -1, nil
	}
	n := 0
	if len(value) <= len(dst) {
		n = copy(dst, value)
	}
	h.told(int64(len(value)), dst[:n])
	return int64(len(value)), nil
}

// lookup returns a map entry or, for the journal, a response.
func (h *overlay) lookup(number, slot uint32, key []byte) (value []byte, ok bool, err error) {
	if number == abi.JournalState && h.o.replay != nil {
		value, err = h.o.replay.response(key)
		return value, value != nil, err
	}
	p, err := h.place(number, slot)
	if err != nil {
		return nil, false, err
	}
	if p.slot != abi.BroadcastSlot && h.lists[number] {
		return nil, false, h.otherKind(number)
	}
	value, ok = h.read(p, key)
	return value, ok, nil
}

func (h *overlay) read(p hostedPlace, key []byte) ([]byte, bool) {
	cleared := h.index.cleared(h, p)
	if i := h.index.find(h, p, key); i > cleared {
		w := &h.writes[i]
		return h.get(w.value), w.op != opDelete
	}
	if cleared >= 0 {
		return nil, false
	}
	stored, slot := h.stands(p)
	value, ok := stored.GetEntry(slot, p.id, key)
	if h.o.replay != nil {
		value, ok = h.o.replay.pin(p, key, value, ok)
	}
	return h.own(p, value), ok
}

type scanEntry struct{ key, value []byte }

// StateScan writes a page: backend and this call's writes merged, in the order of keys.
func (h *overlay) StateScan(_ wasmhost.Access, number, slot uint32, after, dst []byte) (entries, size uint32, err error) {
	p, err := h.place(number, slot)
	if err != nil {
		return 0, 0, err
	}
	cleared := h.index.cleared(h, p)
	fresh := h.fresh(p, after, cleared)
	used := 0
	defer func() { h.told(int64(entries)<<32|int64(size), dst[:used]) }()
	put := func(key, value []byte) bool {
		need := 8 + (len(key)+len(value)+7)&^7
		if used+need > len(dst) {
			if entries == 0 {
				size = uint32(need)
			}
			return false
		}
		b := dst[used : used+need]
		binary.LittleEndian.PutUint32(b, uint32(len(key)))
		binary.LittleEndian.PutUint32(b[4:], uint32(len(value)))
		n := 8 + copy(b[8:], key)
		n += copy(b[n:], value)
		clear(b[n:])
		used += need
		entries++
		size = uint32(used)
		return true
	}
	next := 0
	// upTo writes the fresh entries below a key; a deleted one is passed over.
	upTo := func(key []byte) bool {
		for ; next < len(fresh) && (key == nil || bytes.Compare(fresh[next].key, key) < 0); next++ {
			if fresh[next].value != nil && !put(fresh[next].key, fresh[next].value) {
				return false
			}
		}
		return true
	}
	if cleared < 0 {
		h.cursor.begin(h, p, after)
		for key, value, ok := h.cursor.Next(); ok; key, value, ok = h.cursor.Next() {
			if !upTo(key) {
				return entries, size, nil
			}
			if next < len(fresh) && bytes.Equal(fresh[next].key, key) {
				continue // overwritten or deleted in this call; upTo takes it
			}
			if !put(key, h.own(p, value)) {
				return entries, size, nil
			}
		}
	}
	upTo(nil)
	return entries, size, nil
}

// fresh gives the last write of every key of a place behind `after`, in order;
// a nil value is a deletion.
func (h *overlay) fresh(p hostedPlace, after []byte, cleared int) []scanEntry {
	h.page = h.page[:0]
	for i := cleared + 1; i < len(h.writes); i++ {
		w := &h.writes[i]
		key := h.get(w.key)
		if w.place != p || w.op == opClear || h.index.find(h, p, key) != i || after != nil && bytes.Compare(key, after) <= 0 {
			continue
		}
		e := scanEntry{key: key}
		if w.op != opDelete {
			e.value = h.bytes[w.value.from:w.value.to:w.value.to]
			if e.value == nil {
				e.value = emptyValue
			}
		}
		h.page = append(h.page, e)
	}
	slices.SortFunc(h.page, func(a, b scanEntry) int { return bytes.Compare(a.key, b.key) })
	return h.page
}

// Log passes a line of the guest on.
func (h *overlay) Log(level int, line []byte) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError}
	severity, text := levels[min(max(level, 0), len(levels)-1)], string(line)
	if r := h.o.replay; r != nil && r.active {
		r.deferReport(func() { h.o.ctx.Log.Log(noContext, severity, text) })
		return
	}
	h.o.ctx.Log.Log(noContext, severity, text)
}

// Metric passes a metric of the guest on.
func (h *overlay) Metric(kind int, name []byte, value float64) {
	o, gauge, text := h.o, kind == wasmhost.MetricGauge, string(name)
	switch {
	case o.deps.Metrics == nil:
	case o.replay != nil && o.replay.active:
		o.replay.deferReport(func() { o.deps.Metrics.Metric(o.ctx.PipelineUID, o.ctx.Operator, gauge, text, value) })
	default:
		o.deps.Metrics.Metric(o.ctx.PipelineUID, o.ctx.Operator, gauge, text, value)
	}
}
