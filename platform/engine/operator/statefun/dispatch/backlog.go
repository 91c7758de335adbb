package dispatch

import (
	"time"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// externalInput is the input of messages from ingresses and the API. The other input is the feedback edge.
const externalInput = 0

const (
	// staleAfter is the age from which a message indicates a backlog.
	staleAfter = time.Second
	// backlogSilence ends a backlog whose source neither delivers stale messages nor reports its progress.
	backlogSilence = 30 * time.Second
	// MaxTimerDelay limits how long a backlog holds timers back. Messages whose timestamps are always old look like a
	// backlog that never ends.
	MaxTimerDelay = 10 * time.Minute
	// FeedbackGrace is how long after a backlog the messages that functions have sent are assumed to be still in flight. The
	// feedback edge has no watermark.
	FeedbackGrace = 5 * time.Second
)

// backlog tracks whether the external input is behind the clock. A task starts with a backlog, which ends when the
// sources are idle or their watermark has caught up.
type backlog struct {
	active    bool
	since     int64 // when it started
	noticed   int64 // when the last stale message arrived
	ended     int64
	watermark int64
}

func newBacklog(now int64) backlog {
	return backlog{active: true, since: now, noticed: now, watermark: element.MinTime}
}

func (l *backlog) observe(eventTime, now int64) {
	if eventTime == batch.NoTime || eventTime > now-staleAfter.Microseconds() {
		return
	}
	if !l.holds(now) {
		l.active, l.since = true, now
	}
	l.noticed = now
}

func (l *backlog) advance(w element.Watermark, now int64) {
	if l.holds(now) {
		l.ended = now
	}
	l.watermark = w.Time
	l.active = l.active && w.Status == element.Active && w.Time < l.noticed
}

func (l *backlog) holds(now int64) bool {
	return l.active && now-l.noticed < backlogSilence.Microseconds()
}

// Horizon returns the time up to which the stored messages have been delivered. It is now unless there is a backlog. A
// timeout that fired before the horizon reached it could overtake a signal that was stored in time.
func (o *Operator) Horizon(now int64) int64 {
	l := &o.backlog
	if !l.holds(now) {
		return now
	}
	if limit := now - MaxTimerDelay.Microseconds(); limit > l.since {
		return min(now, max(l.watermark, limit))
	}
	return min(now, l.watermark)
}

// AwaitsFeedback reports whether a timeout has been delayed by downtime or a backlog, and could overtake an earlier message
// from a function.
func (o *Operator) AwaitsFeedback(due, now int64) bool {
	l := &o.backlog
	if due > now-staleAfter.Microseconds() || now-max(due, l.since) >= MaxTimerDelay.Microseconds() {
		return false
	}
	return l.holds(now) || now-l.ended < FeedbackGrace.Microseconds()
}
