package runtime

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
)

const (
	// maxDeferredWork spans several watermarks of an idle source, so that the task rarely runs out of rows.
	maxDeferredWork = time.Second
	// leadSample is the work on watermarks from which the cost of a row is estimated.
	leadSample = 50 * time.Millisecond
	// leadLifetime is how long an estimate applies. It bounds the wait for a channel that has stopped.
	leadLifetime = 5 * time.Second
	// maxArrivals is the number of watermarks per channel whose rows are counted separately.
	maxArrivals = 64
)

// leadLimit applies backpressure to a channel whose watermark is ahead of the others; see operator.RowDeferrer. Storing its
// rows is cheap, so credits would not stop it. One watermark could then release minutes of work before a barrier.
type leadLimit struct {
	channels  []channelLead
	watermark int64 // of the input
	pending   int   // rows that it has not passed
	allowed   int   // pending rows that take maxDeferredWork to process
	expires   time.Time

	// Since the last estimate.
	released int
	cost     time.Duration
}

type channelLead struct {
	watermark int64
	arrivals  []arrival
}

// arrival counts the rows that followed a watermark of a channel.
type arrival struct {
	after int64
	rows  int
}

// newLeadLimit returns nil unless the task defers the rows of several channels.
func (t *Task) newLeadLimit() *leadLimit {
	head, ok := t.chain.nodes[0].op.(operator.RowDeferrer)
	if !ok || !head.DefersRows() || t.spec.Job.Ephemeral || t.cycle != nil || len(t.spec.Inputs) < 2 || len(t.chain.heads) != 1 || len(t.chain.heads[0]) != 1 {
		return nil
	}
	l := &leadLimit{channels: make([]channelLead, len(t.spec.Inputs)), watermark: element.MinTime}
	for i := range l.channels {
		l.channels[i].watermark = element.MinTime
	}
	return l
}

// received records a batch or a watermark of a channel. It does nothing if l is nil.
func (l *leadLimit) received(channel int, e *element.Element) {
	if l == nil {
		return
	}
	c := &l.channels[channel]
	if e.Kind == element.KindWatermark {
		c.watermark = e.Watermark.Time
		return
	}
	if n := len(c.arrivals); n == 0 || n < maxArrivals && c.arrivals[n-1].after != c.watermark {
		c.arrivals = append(c.arrivals, arrival{})
	}
	last := &c.arrivals[len(c.arrivals)-1]
	last.after, last.rows = c.watermark, last.rows+e.Batch.Len()
	l.pending += e.Batch.Len()
}

// advanced records the work on a watermark of the input.
func (l *leadLimit) advanced(watermark int64, began time.Time) {
	l.watermark = watermark
	for i := range l.channels {
		for c := &l.channels[i]; len(c.arrivals) > 0 && c.arrivals[0].after < watermark; c.arrivals = c.arrivals[1:] {
			l.pending, l.released = l.pending-c.arrivals[0].rows, l.released+c.arrivals[0].rows
		}
	}
	now := time.Now()
	if l.cost += now.Sub(began); l.cost >= leadSample && l.released > 0 {
		l.allowed, l.expires = int(float64(l.released)*maxDeferredWork.Seconds()/l.cost.Seconds()), now.Add(leadLifetime)
		l.released, l.cost = 0, 0
	}
}

// delays reports whether the next batch of a channel should wait. The channel with the lowest watermark never waits.
func (l *leadLimit) delays(channel int) bool {
	return l.pending > l.allowed && l.allowed < ampleCapacity && l.channels[channel].watermark > l.watermark && time.Now().Before(l.expires)
}
