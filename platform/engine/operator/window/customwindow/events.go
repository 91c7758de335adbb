package customwindow

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// The kinds of events, as a trigger receives them.
const (
	rowEvent             = "row"
	timerEvent           = "timer"
	processingTimerEvent = "processing_timer"
	endEvent             = "end"
)

// event is a row, a timer or the end of one window.
type event struct {
	kind   string
	slot   state.Slot
	time   int64
	window window

	// Of a row event.
	row    int
	packed []byte
	merged []window // the stored sessions that window replaces

	decision
}

// decision is the response to an event. The state and timers that it does not set stay unchanged.
type decision struct {
	fire, purge bool
	state       []byte
	timers      [2]int64
	failure     string // why the trigger made no decision
}

// timing relates an event to the end of its window.
func (e *event) timing() string {
	switch {
	case e.kind == endEvent:
		return "on_time"
	case e.window.ended == 0:
		return "early"
	}
	return "late"
}

// expiry returns the watermark at which a window is deleted.
func (o *Operator) expiry(w *window) int64 { return w.end - 1 + o.config.Lateness }

// advance handles the windows that are due, in order of time.
func (o *Operator) advance(clock int, now int64) error {
	for {
		o.firings = o.ctx.State.Due(timerKinds[clock], now, maxEvents, o.firings[:0])
		if len(o.firings) == 0 {
			return nil
		}
		for _, f := range o.firings {
			if err := o.wake(f, clock); err != nil {
				return err
			}
		}
		if err := o.handleEvents(nil); err != nil {
			return err
		}
		if err := o.flush(); err != nil { // pending firings refer to slots
			return err
		}
		state.MakeRoom(o.ctx.State)
		select {
		case <-o.ctx.Ending(): // a periodic timer can have many steps to catch up on
			return context.Canceled
		default:
		}
	}
}

// wake creates the next event of the first window that is due at a timer.
func (o *Operator) wake(f state.Firing, clock int) error {
	end, ok := o.store.firstDue(f.Slot, clock, f.Timer.Time)
	if !ok {
		return nil
	}
	e := event{slot: f.Slot, time: f.Timer.Time, row: -1}
	w := &e.window
	var err error
	if *w, err = o.store.load(f.Slot, 0, end); err != nil {
		return err
	}
	o.ctx.State.SetTimer(f.Slot, f.Timer) // for the other events at this time; schedule deletes it after the last one
	switch {
	case w.timers[clock] == e.time && clock == eventClock:
		e.kind, w.timers[clock] = timerEvent, none
	case w.timers[clock] == e.time:
		e.kind, w.timers[clock] = processingTimerEvent, none
	case w.ended == 0:
		e.kind, w.ended = endEvent, 1
	case o.expiry(w) > e.time: // the allowed lateness was raised
		return o.save(f.Slot, w)
	default:
		o.purge(f.Slot, w)
		return o.store.remove(f.Slot, w)
	}
	o.events = append(o.events, e)
	return nil
}

// handleEvents decides and applies the pending events. b is the batch of their rows, or nil for timers.
func (o *Operator) handleEvents(b *batch.Batch) error {
	events := o.events
	o.events, o.packed = o.events[:0], o.packed[:0]
	clear(o.pending)
	for i := range events {
		e := &events[i]
		e.decision = decision{timers: noTimers, fire: o.decider == nil && (e.kind == endEvent || e.kind == rowEvent && e.window.ended != 0)}
	}
	if o.decider != nil && len(events) > 0 {
		if err := o.decider.decide(events, b); err != nil {
			return err
		}
	}
	for len(events) > 0 {
		n := 1
		for b != nil && n < len(events) && events[n].row == events[0].row {
			n++
		}
		var err error
		if b != nil {
			err = o.applyRow(events[:n], b)
		} else {
			err = o.applyTimer(&events[0])
		}
		if err != nil {
			return err
		}
		events = events[n:]
	}
	return nil
}

// applyRow adds a row to all of its windows, or to none if the trigger failed for any of them.
func (o *Operator) applyRow(events []event, b *batch.Batch) error {
	for i := range events {
		if e := &events[i]; e.failure != "" {
			return o.ctx.Refuse("trigger "+e.failure, b, e.row)
		}
	}
	for i := range events {
		e := &events[i]
		for j := range e.merged {
			if err := o.store.remove(e.slot, &e.merged[j]); err != nil {
				return err
			}
		}
		e.window.seq++
		if err := o.store.add(e.slot, &e.window, e.time, e.packed); err != nil {
			return err
		}
		if err := o.apply(e); err != nil {
			return err
		}
	}
	return nil
}

// applyTimer applies an event without a row. If the trigger failed, the key becomes a dead letter, and a window that
// ends still fires, so that its rows are not lost.
func (o *Operator) applyTimer(e *event) error {
	if e.failure != "" {
		if err := o.decodeKey(e.slot); err != nil {
			return err
		}
		keys := batch.NewBuilder(o.keys)
		keys.Rows.AppendRow(o.key.Columns(), 0)
		keys.EndRow(batch.NoTime)
		b := keys.Finish("", 0)
		defer b.Release()
		reason := fmt.Sprintf("trigger %s (event %q)", e.failure, e.kind)
		if o.config.timed() {
			reason += " in the window that ends at " + time.UnixMicro(e.window.end).UTC().Format(time.RFC3339Nano)
		}
		if err := o.ctx.Refuse(reason, b, 0); err != nil {
			return err
		}
		e.decision = decision{fire: e.kind == endEvent, timers: noTimers}
	}
	return o.apply(e)
}

// apply carries out the decision about an event.
func (o *Operator) apply(e *event) error {
	w := &e.window
	if e.fire && w.rows > 0 {
		if err := o.emit(e); err != nil {
			return err
		}
		w.firings++
	}
	if e.purge {
		o.purge(e.slot, w)
	}
	if len(e.state) > 0 {
		w.state = e.state
	}
	if !o.config.timed() && o.watermark.Passed() == element.MaxTime {
		e.timers[eventClock] = none // a periodic timer would never reach the end of a global window
	}
	for clock, at := range e.timers {
		if at != none {
			w.timers[clock] = at
		}
	}
	if !o.config.timed() && w.rows == 0 && len(w.state) == 0 && w.timers == noTimers {
		return o.store.remove(e.slot, w)
	}
	return o.save(e.slot, w)
}

// purge deletes the contents of a window. Its results become final.
func (o *Operator) purge(slot state.Slot, w *window) {
	o.store.purge(slot, w)
	if o.retractor != nil {
		o.retractor.enqueue(slot, w, false)
	}
}

// save stores a window and schedules its next events.
func (o *Operator) save(slot state.Slot, w *window) error {
	due := w.timers
	switch {
	case o.config.Window == Count:
	case w.ended == 0:
		due[eventClock] = earlier(due[eventClock], w.end-1)
	default:
		due[eventClock] = earlier(due[eventClock], o.expiry(w))
	}
	return o.store.save(slot, w, due)
}

func (o *Operator) decodeKey(slot state.Slot) error {
	encoded, _ := o.ctx.State.Key(slot)
	o.key.Reset()
	if err := key.Decode(encoded, o.key); err != nil {
		return fmt.Errorf("cannot decode a window key: %w", err)
	}
	return nil
}

// emit appends the contents of an event's window to the output.
func (o *Operator) emit(e *event) error {
	w := &e.window
	o.contents.Reset()
	for _, row := range o.store.rows(e.slot, w) {
		if err := o.format.Read(row, o.contents, 0); err != nil {
			return fmt.Errorf("cannot decode a window row: %w", err)
		}
	}
	if err := o.decodeKey(e.slot); err != nil {
		return err
	}
	keys, rows := o.key.Columns(), o.contents.Columns()
	for i := range keys {
		appendWidened(o.out.Column(i), &keys[i], 0)
	}
	n := len(keys)
	o.out.Column(n).AppendList()
	for row := range o.contents.Rows() {
		appendStruct(o.out.Column(n).Child(0), rows, o.members, row)
	}
	if o.config.timed() {
		o.out.Column(n + 1).AppendInt64(w.start)
		o.out.Column(n + 2).AppendInt64(w.end)
		o.out.Column(n + 3).AppendString(e.timing())
		o.out.Column(n + 4).AppendInt64(w.firings)
	}
	o.out.EndRow(o.resultTime(e))
	if o.retractor != nil {
		o.retractor.enqueue(e.slot, w, true)
	}
	if o.out.Full() {
		return o.flush()
	}
	return nil
}

// resultTime returns the event time of the result of an event.
func (o *Operator) resultTime(e *event) int64 {
	switch {
	case o.config.timed():
		return e.window.end - 1
	case e.kind == rowEvent || e.kind == timerEvent:
		return e.time
	case e.window.latest == none:
		return none
	}
	return max(e.window.latest, min(o.forwarded, maxTime)+1) // not late downstream
}
