package udf

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// keyQueue holds the rows and due timers of one key that have not been handled yet. The exported fields are stored.
type keyQueue struct {
	Running *cause   `json:"running,omitempty"` // its handler has started
	Rows    []*cause `json:"rows,omitempty"`    // in arrival order
	Timers  []*cause `json:"timers,omitempty"`  // in order of time
	// Reached is the input watermark at the last barrier. The input watermark restarts after a restore, but a timer that
	// the waiting causes set before Reached must still fire ahead of later rows.
	Reached int64 `json:"reached"`

	key         string
	hash        uint64
	outstanding int                 // requests of Running
	unsent      []replay.IssuedStep // its requests that the gate has held
	parts       int                 // of the copy in keyed state
	chained     int                 // consecutive timers that did not advance time
	lastFired   int64

	// Only a rowOrder uses the remaining fields.
	completed bool
	held      []heldBatch
}

// cause is a row or a due timer.
type cause struct {
	Layout int        `json:"layout,omitempty"` // of a row
	Block  []byte     `json:"block,omitempty"`  // a column block with the row; nil for a timer
	Kind   batch.Kind `json:"kind,omitempty"`
	Origin *position  `json:"origin,omitempty"`
	ID     []byte     `json:"id,omitempty"` // see awaiter.identify
	// Time is the event time of a row or the time of a timer.
	Time       int64  `json:"time"`
	Timer      uint16 `json:"timer,omitempty"` // the stored number
	Processing bool   `json:"processing,omitempty"`
	// Watermark and Arrived are the operator's event time and processing time when the cause was queued.
	Watermark int64 `json:"watermark"`
	Arrived   int64 `json:"arrived"`
	// Hold is the limit of the output watermark while the cause waits.
	Hold    int64               `json:"hold"`
	Journal *replay.Journal     `json:"journal,omitempty"`
	Code    *replay.CodeVersion `json:"code,omitempty"` // on which the handler has started

	size  int
	epoch async.Epoch // from which ID cannot change
}

// causeOverhead approximates the memory of a cause without its row and journal.
const causeOverhead = 256

type position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Sequence  uint64 `json:"sequence"`
	Row       int32  `json:"row"`
}

// layout describes queued rows, which can outlive the revision that received them.
type layout struct {
	Input   string `json:"input"`
	Columns string `json:"columns"`

	schema *schema.Schema
	bound  *input
}

func (c *cause) timer() state.Timer {
	t := state.Timer{Kind: state.EventTime, Name: c.Timer, Time: c.Time}
	if c.Processing {
		t.Kind = state.ProcessingTime
	}
	return t
}

// dueBefore reports whether a timer would have fired before a row arrived, had its key not been suspended.
func (c *cause) dueBefore(row *cause) bool {
	if c.Processing {
		return c.Time <= row.Arrived
	}
	return c.Time <= row.Watermark
}

// take removes and returns the cause that is next in order, or nil.
func (q *keyQueue) take() *cause {
	if i := slices.IndexFunc(q.Timers, func(t *cause) bool { return len(q.Rows) == 0 || t.dueBefore(q.Rows[0]) }); i >= 0 {
		c := q.Timers[i]
		q.Timers = slices.Delete(q.Timers, i, i+1)
		return c
	}
	if len(q.Rows) == 0 {
		return nil
	}
	c := q.Rows[0]
	q.Rows[0], q.Rows = nil, q.Rows[1:]
	return c
}

// findTimer returns the index at which a timer is, or would be, in Timers.
func (q *keyQueue) findTimer(t state.Timer) (int, bool) {
	return slices.BinarySearchFunc(q.Timers, t, func(c *cause, t state.Timer) int {
		return cmp.Or(cmp.Compare(c.Time, t.Time), cmp.Compare(c.Timer, t.Name), cmp.Compare(c.timer().Kind, t.Kind))
	})
}

// queueOf returns the queue of a key. A new queue is ready, so the caller must add a cause to it.
func (a *awaiter) queueOf(key []byte, hash uint64) *keyQueue {
	q := a.queues[string(key)]
	if q == nil {
		q = &keyQueue{key: string(key), hash: hash, Reached: element.MinTime, lastFired: element.MinTime}
		if emptied := a.changed[q.key]; emptied != nil {
			q.parts = emptied.parts
		}
		a.queues[q.key] = q
		a.ready = append(a.ready, q)
	}
	return q
}

// admit accounts for a cause that was added to a queue.
func (a *awaiter) admit(q *keyQueue, c *cause) {
	a.backlog.Add(1, 0)
	a.holds.add(c.Hold, 1)
	a.resize(q, c, causeOverhead+len(c.Block)+c.Journal.Size())
	if c.Code != nil {
		a.resize(q, c, len(c.Code.Config))
	}
}

// release accounts for a cause that was removed from a queue.
func (a *awaiter) release(q *keyQueue, c *cause) {
	a.backlog.Add(-1, 0)
	a.holds.add(c.Hold, -1)
	a.resize(q, c, -c.size)
}

func (a *awaiter) resize(q *keyQueue, c *cause, by int) {
	c.size += by
	a.backlog.Add(0, by)
	a.changed[q.key] = q
}

// addRows queues the rows of a batch whose keys, if any, have been encoded.
func (a *awaiter) addRows(in int, b *batch.Batch) error {
	keyer, now := a.current.inputs[in].keyer, a.ctx.Clock()
	var encoder frame.Encoder
	for i := range b.Len() {
		row := b.Row(i)
		c := &cause{Layout: in, Kind: b.Kind(row), Time: b.Time(row), Arrived: now, Hold: a.input.Time}
		selection := []int32{int32(row)}
		c.Block = make([]byte, encoder.Size(b.Schema, b.Columns, selection, 1))
		encoder.Put(c.Block, b.Schema, b.Columns, selection, 1)
		if o := b.Origin; o != nil {
			c.Origin = &position{o.Topic, o.Partition, o.Sequences[row], o.Rows[row]}
		}
		var q *keyQueue
		if a.order != nil {
			if err := a.order.identify(c, b.Origin); err != nil {
				return err
			}
			q = a.order.add()
		} else {
			q = a.queueOf(keyer.Keys.Bytes[keyer.Keys.Offsets[i]:keyer.Keys.Offsets[i+1]], keyer.Hashes[i])
			state.MakeRoom(a.ctx.State)
			if err := a.identifyQueued(q, c); err != nil {
				return err
			}
		}
		c.Watermark = a.watermarkOf(q)
		q.Rows = append(q.Rows, c)
		a.admit(q, c)
	}
	return a.advance()
}

// addTimers moves the due timers from keyed state to their queues.
func (a *awaiter) addTimers(kind state.TimerKind, upTo, hold int64) error {
	backend := a.ctx.State
	var due []state.Firing
	for {
		if due = backend.Due(kind, upTo, MaxFirings, due[:0]); len(due) == 0 {
			return a.advance()
		}
		for _, d := range due {
			key, hash := backend.Key(d.Slot)
			if d.Timer != replay.PendingMarker {
				q := a.queueOf(key, hash)
				if err := a.identifyQueued(q, a.addTimer(q, d.Timer, hold)); err != nil {
					return err
				}
			} else if q := a.queues[string(key)]; q != nil {
				a.changed[q.key] = q // the next barrier sets the marker again
			}
		}
		state.MakeRoom(backend)
	}
}

func (a *awaiter) addTimer(q *keyQueue, t state.Timer, hold int64) *cause {
	i, exists := q.findTimer(t)
	if exists {
		return q.Timers[i]
	}
	c := &cause{Time: t.Time, Timer: t.Name, Processing: t.Kind == state.ProcessingTime, Watermark: a.watermarkOf(q), Arrived: a.ctx.Clock(), Hold: hold}
	q.Timers = slices.Insert(q.Timers, i, c)
	a.admit(q, c)
	return c
}

// SetTimer is the runner's hook for the timers of the running handler.
func (a *awaiter) SetTimer(slot state.Slot, t state.Timer) {
	if !a.changeTimer(t, true) {
		a.ctx.State.SetTimer(slot, t)
	}
}

// DeleteTimer is the counterpart of SetTimer.
func (a *awaiter) DeleteTimer(slot state.Slot, t state.Timer) {
	if !a.changeTimer(t, false) {
		a.ctx.State.DeleteTimer(slot, t)
	}
}

// changeTimer applies a timer change of the running handler to its queue. It returns false if keyed state must apply it.
func (a *awaiter) changeTimer(t state.Timer, set bool) bool {
	q := a.running
	i, queued := q.findTimer(t)
	switch {
	case queued && !set:
		a.release(q, q.Timers[i])
		q.Timers = slices.Delete(q.Timers, i, i+1)
	case set && !queued && a.overdue(q, t):
		a.addTimer(q, t, q.Running.Hold)
	default:
		return queued
	}
	return true
}

// overdue reports whether time has passed a timer that the running handler sets.
func (a *awaiter) overdue(q *keyQueue, t state.Timer) bool {
	if t.Kind == state.ProcessingTime {
		return len(q.Rows) > 0 && t.Time <= q.Rows[len(q.Rows)-1].Arrived
	}
	return t.Time <= a.watermarkOf(q)
}

func (a *awaiter) watermarkOf(q *keyQueue) int64 { return max(a.input.Time, q.Reached) }

// watermarkHolds counts the waiting causes by the watermark that they hold, in ascending order.
type watermarkHolds []hold

type hold struct {
	time  int64
	count int
}

func (h *watermarkHolds) add(time int64, n int) {
	i, found := slices.BinarySearchFunc(*h, time, func(e hold, t int64) int { return cmp.Compare(e.time, t) })
	if !found {
		*h = slices.Insert(*h, i, hold{time: time})
	}
	if (*h)[i].count += n; (*h)[i].count == 0 {
		*h = slices.Delete(*h, i, i+1)
	}
}

func (h *watermarkHolds) lowest() (int64, bool) {
	if len(*h) == 0 {
		return 0, false
	}
	return (*h)[0].time, true
}
