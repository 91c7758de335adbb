package windowagg

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The states of perWindow:
//
//	windows: | end 8, ordered | -> | accumulator | 1 more byte if the window has a result downstream |
//	maps: | end 8, ordered | key of the map | -> …
const (
	windowsState state.ID = iota
	mapsState
)

// maxFirings is the number of timers that are taken from the backend at a time.
const maxFirings = 1024

// maxAssignments is about how many pairs of a row and a window are collected at a time.
const maxAssignments = 1 << 16

// perWindow stores one accumulator per key and window, with a timer at the window's end. It is
// used for aggregates that do not fit into panes, such as FIRST_VALUE, LISTAGG and MIN of strings,
// and for windows with early or late results.
// A row is added to each of its windows, in arrival order.
type perWindow struct {
	timers state.TimerKind

	slots     []state.Slot
	table     keytable.Table
	cursor    state.Cursor
	firings   []state.Firing
	groups    map[int64]uint32 // by window end, for the key being processed
	rows      aggfunc.Rows
	groupMaps aggfunc.StateMaps
	members   [][]int32 // the rows of each group, if results are updated
}

func perWindowStates(c *Config) []jobgraph.State {
	calls, _ := json.Marshal(c.Calls) // plain data
	shape := fmt.Sprintf("%s %d %d %d;%s", c.Window, c.Size, c.Slide, c.Offset, calls)
	if c.Emit.Updates() {
		shape += " with updates"
	}
	return []jobgraph.State{
		{Name: "windows", Kind: "map", Form: "hosted", Codec: "sql accumulators", Value: shape},
		{Name: "shelves", Kind: "map", Form: "hosted", Codec: "sql shelves", Value: shape},
	}
}

func newPerWindow(o *Operator) *perWindow {
	w := &perWindow{timers: state.EventTime, groups: map[int64]uint32{}, groupMaps: aggfunc.StateMaps{Backend: o.ctx.State, ID: mapsState}}
	if o.config.Clock {
		w.timers = state.ProcessingTime
	}
	return w
}

func endKey(end int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(end)^1<<63) }

func endOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ 1<<63) }

// add adds rows that are not late to their open windows.
func (w *perWindow) add(o *Operator, b *batch.Batch) error {
	w.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, w.slots[:0])
	w.table.Fill(w.slots)
	rowsAtOnce := int(max(1, maxAssignments/(o.frames.size/o.frames.slide+1)))
	for g, rows := range w.table.Rows(b) {
		for part := range slices.Chunk(rows, rowsAtOnce) {
			if err := w.addKey(o, b, w.table.Slots[g], part); err != nil {
				return err
			}
		}
	}
	return o.flush()
}

func (w *perWindow) addKey(o *Operator, b *batch.Batch, slot state.Slot, rows []int32) error {
	clear(w.groups)
	r, expired := &w.rows, o.clock.Horizon()
	r.Columns, r.Rows, r.Groups, r.Accs, r.GroupMaps = b.Columns, r.Rows[:0], r.Groups[:0], r.Accs[:0], &w.groupMaps
	w.groupMaps.Slots, w.groupMaps.Prefix = w.groupMaps.Slots[:0], w.groupMaps.Prefix[:0]
	for _, row := range rows {
		if why := o.set.Refuses(b.Columns, int(row), o.ctx.NarrowKeys); why != "" {
			if err := o.ctx.Refuse(why, b, int(row)); err != nil {
				return err
			}
			continue
		}
		slice, _ := o.placing.place(o.at(b, int(row)), expired)
		last, _ := o.frames.lastEnd(slice)
		for end := o.frames.firstEnd(slice); end <= last; end = o.frames.next(end) {
			group, ok := w.groups[end]
			if !ok {
				if o.frames.due(end) <= expired {
					continue
				}
				group = w.load(o, slot, end)
			}
			r.Rows, r.Groups = append(r.Rows, row), append(r.Groups, group)
		}
	}
	if o.config.Emit.Updates() {
		return w.update(o, slot)
	}
	if err := o.set.Add(r); err != nil {
		return err
	}
	for group, acc := range r.Accs {
		if err := storeWindow(o, slot, w.groupMaps.Prefix[group], acc); err != nil {
			return err
		}
	}
	return nil
}

func storeWindow(o *Operator, slot state.Slot, key, value []byte) error {
	if err := o.ctx.State.PutEntry(slot, windowsState, key, value); err != nil {
		return fmt.Errorf("store window: %w", err)
	}
	return nil
}

// load adds a window of the current key to the groups, and sets its timer if it is new.
func (w *perWindow) load(o *Operator, slot state.Slot, end int64) uint32 {
	group, key, acc := uint32(len(w.rows.Accs)), endKey(end), make([]byte, o.set.Width())
	if stored, ok := o.ctx.State.GetEntry(slot, windowsState, key); ok {
		acc = append(acc[:0], stored...)
	} else {
		o.ctx.State.SetTimer(slot, state.Timer{Kind: w.timers, Time: o.frames.due(end)})
	}
	w.groups[end], w.rows.Accs = group, append(w.rows.Accs, acc)
	w.groupMaps.Slots, w.groupMaps.Prefix = append(w.groupMaps.Slots, slot), append(w.groupMaps.Prefix, key)
	return group
}

// close emits and deletes the windows that are due, the earliest first.
func (w *perWindow) close(o *Operator, now int64) error {
	for {
		w.firings = o.ctx.State.Due(w.timers, now, maxFirings, w.firings[:0])
		if len(w.firings) == 0 {
			return o.flush()
		}
		for _, f := range w.firings {
			if err := w.fire(o, f.Slot, f.Timer.Time); err != nil {
				return err
			}
		}
		state.MakeRoom(o.ctx.State)
	}
}

// fire handles the windows of a key that are due or expire. Several windows share a timer if their ends are
// local times that a daylight saving transition skips.
func (w *perWindow) fire(o *Operator, slot state.Slot, now int64) error {
	for {
		w.cursor.Begin(o.ctx.State, slot, windowsState, nil)
		stored, value, ok := w.cursor.Next()
		if !ok {
			return nil
		}
		end := endOf(stored)
		due := o.frames.due(end)
		if due > now {
			return nil
		}
		if expiry := due + o.config.Emit.Lateness; expiry > now {
			o.ctx.State.SetTimer(slot, state.Timer{Kind: w.timers, Time: expiry}) // later windows expire after this one
			return w.fireRetained(o, slot, now)
		}
		if w.focus(slot, end); !hasResult(o, value) {
			if err := w.emit(o, slot, end, slices.Clone(value), batch.Insert); err != nil {
				return err
			}
		}
		w.groupMaps.Clear(0)
		o.ctx.State.DeleteEntry(slot, windowsState, w.groupMaps.Prefix[0])
	}
}

// focus makes a window the only group of the maps.
func (w *perWindow) focus(slot state.Slot, end int64) {
	w.groupMaps.Slots, w.groupMaps.Prefix = append(w.groupMaps.Slots[:0], slot), append(w.groupMaps.Prefix[:0], endKey(end))
}

// emit writes the result of the window in focus.
func (w *perWindow) emit(o *Operator, slot state.Slot, end int64, value []byte, kind batch.Kind) error {
	key, _ := o.ctx.State.Key(slot)
	return o.write(key, value[:o.set.Width()], &w.groupMaps, end, kind)
}
