package runtime

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
	"github.com/weirstream/weir/platform/record/element"
)

const (
	// watermarkBudget is the time per channel and CPU between two watermarks of a shuffle. Sending and receiving one takes
	// about 4% of that.
	watermarkBudget = 100 * time.Microsecond
	// minWatermarkInterval is the interval below which watermarks are not paced.
	minWatermarkInterval = 50 * time.Millisecond
	maxWatermarkInterval = time.Second
)

// watermarkPacer limits the rate of watermarks on an edge with many channels. Every task forwards each watermark to every
// task of the next stage, so at parallelism 256 one watermark of a source would become 65,536 messages.
//
// Only an advance in time is delayed. It is replaced by later ones, and sent before the next barrier at the latest.
type watermarkPacer struct {
	interval time.Duration // 0 if watermarks are sent immediately
	status   element.Status
	next     time.Time // the earliest time for the next watermark
	delayed  *element.Watermark
}

// watermarkInterval returns the interval between the watermarks of an edge, on a worker with a number of CPUs.
func watermarkInterval(targets []Sender, cpus int) time.Duration {
	tasksHere := 0
	for _, t := range targets {
		if _, ok := t.(*local.Channel); ok {
			tasksHere++
		}
	}
	interval := watermarkBudget * time.Duration(tasksHere*len(targets)/cpus)
	if interval < minWatermarkInterval {
		return 0
	}
	return min(interval, maxWatermarkInterval)
}

// watermark sends a watermark to all targets, now or when the pacer allows it.
func (e *outEdge) watermark(ctx context.Context, w element.Watermark) error {
	if e.noWatermarks {
		return nil
	}
	if p := &e.pacer; p.interval > 0 {
		now := time.Now()
		if w.Status == p.status && w.Time != element.MaxTime && now.Before(p.next) {
			p.delayed = new(w)
			return nil
		}
		p.status, p.next, p.delayed = w.Status, now.Add(p.interval), nil
	}
	return e.broadcast(ctx, element.Element{Kind: element.KindWatermark, Watermark: w})
}

// flushWatermark sends the delayed watermark, if there is one.
func (e *outEdge) flushWatermark(ctx context.Context) error {
	w := e.pacer.delayed
	if w == nil {
		return nil
	}
	e.pacer.next = time.Time{}
	return e.watermark(ctx, *w)
}

// sendDueWatermarks sends the delayed watermarks whose interval has elapsed.
func (c *chain) sendDueWatermarks() error {
	for _, e := range c.edges {
		if e.pacer.delayed != nil && !time.Now().Before(e.pacer.next) {
			if err := e.flushWatermark(c.ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// untilWatermark returns the time until a delayed watermark is due, or limit if that is shorter.
func (c *chain) untilWatermark(limit time.Duration) time.Duration {
	for _, e := range c.edges {
		if e.pacer.delayed != nil {
			limit = min(limit, time.Until(e.pacer.next))
		}
	}
	return limit
}
