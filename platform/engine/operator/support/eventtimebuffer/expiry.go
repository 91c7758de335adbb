package eventtimebuffer

import (
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/store/state"
)

// An operator that keeps released rows for a period of event time drops them when later rows of their key arrive. For a
// key that receives no more rows, a timer calls the operator's release function, which then calls Expire.

// ScheduleExpiry sets a timer at which a row is more than period microseconds older than any future row. The time is
// rounded up to a multiple of the period, so that a key has few such timers, however many rows it has.
func (q *Queue) ScheduleExpiry(slot state.Slot, newest *Entry, period int64) {
	period += trigger.Millisecond
	at := ordering.TimeOf(newest.Place()) + period
	q.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: at + (period-at%period)%period})
}

// Expire deletes the entries that an operator keeps for a key if all of them are older than the period, and reports
// whether it did. The key must have no due rows.
func (q *Queue) Expire(slot state.Slot, kept state.ID, period int64) bool {
	if q.hasEntries(slot, kept, q.horizon()-period) {
		return false
	}
	q.ctx.State.Clear(slot, kept)
	q.Forget(slot)
	return true
}

// closeTimer is the name of the timers that ScheduleClose sets. All others have the name 0.
const closeTimer = 1

// ScheduleClose sets a timer that calls Options.Closed for a key that contains a window, given the window's time.
func (q *Queue) ScheduleClose(slot state.Slot, windowTime int64) {
	q.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Name: closeTimer, Time: windowTime + trigger.Millisecond - 1})
}

// Forget deletes the sequence number of a key unless it has buffered rows, and reports whether it did. The operator must
// not keep any of the key's entries afterward.
func (q *Queue) Forget(slot state.Slot) bool {
	if q.hasEntries(slot, q.options.Rows, q.horizon()) {
		return false
	}
	q.ctx.State.Clear(slot, q.options.Next)
	return true
}

func (q *Queue) hasEntries(slot state.Slot, id state.ID, since int64) bool {
	return len(state.ScanPage(q.ctx.State, slot, id, ordering.OfTime(since), 1, nil)) > 0
}

// horizon returns the latest time of a row that is due.
func (q *Queue) horizon() int64 { return q.clock.Passed() - trigger.Millisecond + 1 }
