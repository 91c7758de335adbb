package diagnose

import "time"

const (
	timeoutOptions = "'scan.watermark.idle-timeout' (SQL) or event_time.idle (pipeline file)"
	shorterTimeout = "set a shorter idle timeout: " + timeoutOptions
)

// The event-time lag between partitions from which the slowest one is reported.
const (
	behindDrained = 10 * time.Second
	behindAtWork  = time.Minute
)

// eventTime reports the partition or source that holds back the watermark.
func (f *Facts) eventTime() (Cause, bool) {
	if c, ok := f.heldByWriter(); ok {
		return c, true
	}
	if !f.ByEventTime {
		return Cause{}, false
	}
	var slow *Operator
	var at place
	var ahead time.Time
	f.each(func(p place, o *Operator) {
		if o.Kind != Source || o.Splits.Reads == 0 {
			return
		}
		if o.Splits.Ahead.After(ahead) {
			ahead = o.Splits.Ahead
		}
		if o.Splits.Slow != "" && (slow == nil || o.Splits.SlowAt.Before(slow.Splits.SlowAt)) {
			slow, at = o, p
		}
	})
	if slow == nil || ahead.IsZero() {
		return Cause{}, false
	}
	s := &slow.Splits
	c := Cause{Kind: EventTime, Operator: slow.ID, Task: at.task, Partition: s.Slow, Since: s.Drained}
	state := "The watermark is held at " + clock(s.SlowAt)
	if s.SlowAt.IsZero() {
		state = "There is no watermark yet"
	}
	const waiting = " Windows, joins and timers wait for the watermark."
	switch behind := ahead.Sub(s.SlowAt); {
	case s.Blocking:
		c.Text = sentence("%s: source %s has no new records, while other sources have reached %s", state, slow.ID, clock(ahead)) + waiting +
			" The source becomes idle after it has run for one minute without receiving records."
		c.Do = shorterTimeout
	case !s.Drained.IsZero() && behind >= behindDrained:
		c.Text = sentence("%s: partition %s of %s has no new records, while other partitions have reached %s", state, s.Slow, slow.Topic, clock(ahead)) + waiting
		c.Do = "publish to that partition, or " + shorterTimeout
	case s.Drained.IsZero() && behind >= behindAtWork:
		c.Text = sentence("%s: partition %s of %s is still catching up, while other partitions have reached %s", state, s.Slow, slow.Topic, clock(ahead)) + waiting
	default:
		return c, false
	}
	return c, true
}

// LateRows is the number of rows that an operator received behind its watermark.
type LateRows struct {
	Operator string
	Rows     uint64
}

// Cause describes the late rows.
func (l LateRows) Cause() Cause {
	return Cause{Kind: DropsLate, Operator: l.Operator,
		Text: sentence("Operator %s dropped %s that arrived behind the watermark", l.Operator, many(int64(l.Rows), "late row", "late rows")),
		Do:   "allow more out-of-order data: increase the interval in WATERMARK FOR (SQL) or event_time.lateness (pipeline file)"}
}

// IdleSourceCause describes a source that the watermark no longer waits for.
func IdleSourceCause(source string) Cause {
	return Cause{Kind: IdleSource, Operator: source,
		Text: sentence("Source %s is idle, so the watermark advances without it and its next rows may be late", source),
		Do:   "check its producer, or set a longer idle timeout: " + timeoutOptions}
}

func (f *Facts) lateRows() (out []Cause) {
	for _, l := range f.LateRows {
		out = append(out, l.Cause())
	}
	return out
}

func (f *Facts) idleSources() (out []Cause) {
	f.each(func(_ place, o *Operator) {
		if c := IdleSourceCause(o.ID); o.Splits.Idle && !has(out, c) {
			out = append(out, c)
		}
	})
	return out
}
