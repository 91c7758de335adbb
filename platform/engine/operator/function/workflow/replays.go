package workflow

import (
	"container/list"
	"strings"
	"time"
)

// timeSlice is how long a task replays handlers before it attends to barriers and input again.
const timeSlice = 20 * time.Millisecond

// replayQueue lists the addresses whose handlers wait for a time slice. An interrupted replay stays at its front, so that
// few instances are in use at a time. After a restart, their markers restore the queue.
type replayQueue struct {
	ids    list.List // of string
	queued map[string]bool
	// current has left the queue and is running.
	current string
}

func (q *replayQueue) pushFront(id string) {
	id = strings.Clone(id)
	q.ids.PushFront(id)
	put(&q.queued, id, true)
}

func (q *replayQueue) pushBack(id string) {
	q.pushFront(id)
	q.ids.MoveToBack(q.ids.Front())
}

func (w *Engine) beginSlice() { w.sliceEnds = w.ctx.Clock() + timeSlice.Microseconds() }

// sliceEnded uses the task's clock, so that the order of events is deterministic in virtual time.
func (w *Engine) sliceEnded() bool { return w.ctx.Clock() > w.sliceEnds }

// defers reports whether a handler must wait in the queue, given the calls that its address has just had.
func (a address) defers(h *handler, calls int) bool {
	w, q := a.w, &a.w.replays
	switch replays := h.long() && !w.guest.Resident(h.Journal); {
	case q.queued[a.id]:
		return true
	case !h.protocol().incremental() || calls == 0 && (!replays || q.current == a.id):
		return false
	case w.sliceEnded() || replays && len(q.queued) > 0:
		q.pushBack(a.id)
		return true
	}
	return false
}

// runQueued runs at least one queued handler, and further ones until the slice ends.
func (w *Engine) runQueued() error {
	q := &w.replays
	defer func() { q.current = "" }()
	for len(q.queued) > 0 {
		q.current, _ = q.ids.Remove(q.ids.Front()).(string)
		delete(q.queued, q.current)
		a := w.addressOf(q.current)
		h, err := a.loadHandler()
		if err == nil {
			err = a.resume(h)
		}
		if err != nil || w.sliceEnded() {
			return err
		}
	}
	return nil
}
