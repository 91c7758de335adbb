// Package messagetap records the recent messages of stateful function addresses while a user is
// watching them.
package messagetap

import (
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// Limits on the watched addresses and their recorded events.
const (
	// Lasts is how long an address is watched after a request. Another request extends the period.
	Lasts = 15 * time.Second
	// MaxEvents is the number of recent events that are kept per address.
	MaxEvents = 200
	// MaxWatched is the maximum number of watched addresses per task.
	MaxWatched = 64
	// MaxFirst is the number of events that are kept for all addresses after a task starts. A task that wakes processes
	// its first message before any request can arrive.
	MaxFirst = 64
	// MaxValueBytes is the length at which values are truncated.
	MaxValueBytes = 1 << 10
)

// Kind describes what happened to a message.
type Kind uint8

// The kinds.
const (
	Received Kind = 1 + iota // received by the address
	Sent                     // to another address, or as the reply to a call
	Delayed                  // scheduled to be sent later
	Canceled                 // a delayed message was canceled
	Given                    // to an egress
	Refused                  // rejected by the function
)

// Event is a message that the address received or sent.
type Event struct {
	Number   uint64 // increases, even across task attempts
	Micros   int64
	Kind     Kind
	Other    functions.Address // the sender or the recipient; for an egress, the type is its name; empty if external
	Typename string
	Value    []byte // possibly truncated
	Size     int    // the size of the whole value, or -1 without a value
	DelayMs  int64
	Reason   string // why the message was rejected
}

// Request requests the events of an address.
type Request struct {
	functions.Address
	After uint64 // only events after this number are returned
}

// Response is the response to a Request.
type Response struct {
	Since  int64 // when watching started, in microseconds
	Events []Event
	Full   bool // the address is not watched because MaxWatched was reached
}

// Tap records the messages of one task. Only the task's goroutine uses it. A nil Tap
// records nothing.
type Tap struct {
	watched []*watched
	first   []first
	until   time.Time // the deadline for recording into first
	opening bool      // events are still being recorded into first
	clock   func() time.Time
	last    uint64 // the last event number
}

type first struct {
	functions.Address
	Event
}

type watched struct {
	functions.Address
	since  int64
	until  time.Time
	events []Event // a ring, once it is full
	next   int
}

// New returns a Tap.
func New(clock func() time.Time) *Tap {
	return &Tap{clock: clock, until: clock().Add(Lasts), opening: true}
}

// Look returns the recorded events of an address, and keeps watching it for a while.
func (w *Tap) Look(q Request) Response {
	now := w.clock()
	w.forget(now)
	a := w.find([]byte(q.Type), []byte(q.ID))
	if a == nil {
		if len(w.watched) == MaxWatched {
			return Response{Full: true}
		}
		a = &watched{Address: q.Address, since: now.UnixMicro()}
		w.watched = append(w.watched, a)
		for _, f := range w.first {
			if f.Address == q.Address {
				a.add(f.Event)
			}
		}
	}
	a.until = now.Add(Lasts)
	out := Response{Since: a.since}
	for i := range a.events {
		if e := &a.events[(a.next+i)%len(a.events)]; e.Number > q.After {
			out.Events = append(out.Events, *e)
		}
	}
	return out
}

// Watches reports whether any address is being watched.
func (w *Tap) Watches() bool {
	if w == nil || len(w.watched) == 0 {
		return false
	}
	w.forget(w.clock())
	return len(w.watched) > 0
}

// sees reports whether any message may have to be recorded.
func (w *Tap) sees() bool {
	if w == nil {
		return false
	}
	w.opening = w.opening && len(w.first) < MaxFirst && w.clock().Before(w.until)
	return w.opening || w.Watches()
}

// forget drops the addresses that are no longer watched.
func (w *Tap) forget(now time.Time) {
	if !now.Before(w.until) {
		w.first = nil
	}
	kept := w.watched[:0]
	for _, a := range w.watched {
		if now.Before(a.until) {
			kept = append(kept, a)
		}
	}
	clear(w.watched[len(kept):])
	w.watched = kept
}

func (w *Tap) find(typ, id []byte) *watched {
	for _, a := range w.watched {
		if a.ID == string(id) && a.Type == string(typ) {
			return a
		}
	}
	return nil
}

// Received records incoming messages, which are rows of functions.Message.
func (w *Tap) Received(b *batch.Batch) {
	if !w.sees() {
		return
	}
	for i := range b.Len() {
		row := b.Row(i)
		if a, noted := w.of(b, row, functions.MessageType, functions.MessageID); noted {
			e := w.event(Received, b, row, functions.MessageTypename, functions.MessageValue)
			if !b.Columns[functions.MessageCallerType].Null(row) {
				e.Other = address(b, row, functions.MessageCallerType, functions.MessageCallerID)
			}
			w.note(a, e)
		}
	}
}

// Sent records outgoing messages, which are rows of functions.Sent.
func (w *Tap) Sent(b *batch.Batch) {
	if !w.sees() {
		return
	}
	for i := range b.Len() {
		row := b.Row(i)
		a, noted := w.of(b, row, functions.SentCallerType, functions.SentCallerID)
		if !noted {
			continue
		}
		kind := Sent
		switch b.Columns[functions.SentOp].Int8s()[row] {
		case functions.OpDelay:
			kind = Delayed
		case functions.OpCancel:
			kind = Canceled
		}
		e := w.event(kind, b, row, functions.SentTypename, functions.SentValue)
		e.Other, e.DelayMs = address(b, row, functions.SentType, functions.SentID), b.Columns[functions.SentDelayMs].IntAt(row)
		w.note(a, e)
	}
}

// Given records egress messages, which are rows of functions.Egress.
func (w *Tap) Given(b *batch.Batch) {
	if !w.sees() {
		return
	}
	for i := range b.Len() {
		row := b.Row(i)
		if a, noted := w.of(b, row, functions.EgressCallerType, functions.EgressCallerID); noted {
			e := w.event(Given, b, row, functions.EgressTypename, functions.EgressValue)
			e.Other.Type = text(b, row, functions.EgressName)
			w.note(a, e)
		}
	}
}

// Refused records that a function rejected a message, which is a row of functions.Message.
func (w *Tap) Refused(b *batch.Batch, row int, reason string) {
	if !w.sees() || !b.Schema.Equal(functions.Message) {
		return
	}
	if a, noted := w.of(b, row, functions.MessageType, functions.MessageID); noted {
		e := w.event(Refused, b, row, functions.MessageTypename, functions.MessageValue)
		e.Reason = strings.ToValidUTF8(reason[:min(len(reason), MaxValueBytes)], "\uFFFD")
		w.note(a, e)
	}
}

// of returns the address of a row, and reports whether its messages are being recorded.
func (w *Tap) of(b *batch.Batch, row, typ, id int) (whose functions.Address, noted bool) {
	if a := w.find(b.Columns[typ].BytesAt(row), b.Columns[id].BytesAt(row)); a != nil {
		return a.Address, true
	}
	if !w.opening || len(w.first) == MaxFirst {
		return whose, false
	}
	return address(b, row, typ, id), true
}

func (w *Tap) note(whose functions.Address, e Event) {
	if a := w.find([]byte(whose.Type), []byte(whose.ID)); a != nil {
		a.add(e)
	} else {
		w.first = append(w.first, first{whose, e})
	}
}

func address(b *batch.Batch, row, typ, id int) functions.Address {
	return functions.Address{Type: text(b, row, typ), ID: text(b, row, id)}
}

// text returns a copy of a string, because the batch is reused.
func text(b *batch.Batch, row, column int) string {
	return strings.Clone(b.Columns[column].StringAt(row))
}

// event copies a row into an Event. The event's number is derived from the time, so that it increases across processes.
func (w *Tap) event(kind Kind, b *batch.Batch, row, typename, value int) Event {
	now := w.clock().UnixMicro()
	w.last = max(w.last+1, uint64(max(now, 0)))
	e := Event{Number: w.last, Micros: now, Kind: kind, Typename: text(b, row, typename), Size: -1}
	if c := &b.Columns[value]; !c.Null(row) {
		whole := c.BytesAt(row)
		e.Size = len(whole)
		e.Value = append([]byte{}, whole[:min(len(whole), MaxValueBytes)]...)
	}
	return e
}

func (a *watched) add(e Event) {
	if len(a.events) < MaxEvents {
		a.events = append(a.events, e)
		return
	}
	a.events[a.next] = e
	a.next = (a.next + 1) % MaxEvents
}
