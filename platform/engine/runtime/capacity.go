package runtime

import (
	"time"

	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
)

// A barrier waits for all rows that the sources have emitted before it, so that work must be bounded in time. Each task
// therefore estimates its capacity: the number of input rows that it and the tasks downstream process within
// local.Patience. A task with inputs divides its capacity among its senders, and each share is that channel's window. A
// source task limits the size of its fetches. The credits of a channel then bound the number of batches in its queue.
//
// Only the time spent in the task's own operators is measured. The cost of the tasks downstream is derived from their
// windows, so backpressure and barrier alignment do not make batches smaller.
//
// The alternative, unaligned checkpoints, would store in-flight rows, which a changed query could not read.
const (
	// initialCapacity applies until the first rows have been processed.
	initialCapacity = 16
	// maxExtrapolation bounds the capacity to this multiple of the rows that have really been processed.
	maxExtrapolation = 4
	// ampleCapacity is the capacity from which nothing is limited.
	ampleCapacity = 32 << 10
	// fetchesPerCapacity is how many fetches make up the capacity of a source.
	fetchesPerCapacity = 4
	// surprise is the increase of the cost per row from which earlier measurements are discarded.
	surprise = 8
	// estimateEvery is how often the capacity is recomputed at least, while rows arrive.
	estimateEvery = 10 * time.Millisecond
)

// fetchLimiter is a source whose fetches can be limited to about a number of rows. 0 means that there is no limit.
type fetchLimiter interface{ LimitFetches(rows int) }

// capacity is the estimate of one task. It is nil in a job without checkpoints, and its methods then do nothing.
type capacity struct {
	epoch   time.Time
	edges   []*outEdge
	publish func(rows int)

	limit    int // 0 if the capacity is at least ampleCapacity
	overhead batchOverhead
	burst    *burstLimit // nil unless the task is a source
	// The recent past, in which cost seconds were spent on rows. The cost is at most local.Patience.
	rows, cost float64

	// Since the last estimate.
	newRows     int
	newCost     float64
	estimatedAt time.Duration

	excluded time.Duration // the total time spent in edges, or discounted by a state backend
}

// interval is the start of a measurement.
type interval struct{ began, excluded time.Duration }

// measureCapacity starts the estimate. It is called before the operators open, because a source then starts to read.
func (t *Task) measureCapacity() {
	c := &capacity{epoch: time.Now(), edges: t.chain.edges}
	source, limits := t.chain.source.(fetchLimiter)
	switch {
	case t.spec.Job.Ephemeral:
		return
	case limits:
		c.burst = &burstLimit{rows: initialCapacity}
		c.publish = func(rows int) { source.LimitFetches((rows + fetchesPerCapacity - 1) / fetchesPerCapacity) }
	case t.spec.Inbox != nil:
		c.publish = t.spec.Inbox.SetCapacity
	default:
		return
	}
	for _, e := range c.edges {
		e.capacity = c
	}
	t.capacity = c
	c.reset()
}

// reset forgets all measurements.
func (c *capacity) reset() {
	if c == nil {
		return
	}
	c.rows, c.cost, c.overhead, c.limit = initialCapacity/maxExtrapolation, 0, batchOverhead{}, initialCapacity
	c.publish(c.limit)
}

func (c *capacity) begin() interval {
	if c == nil {
		return interval{}
	}
	return interval{time.Since(c.epoch), c.excluded}
}

// sent ends a measurement of an edge.
func (c *capacity) sent(i interval) {
	if c != nil {
		c.excluded += time.Since(c.epoch) - i.began
	}
}

// worked ends a measurement of the operators, which have received a batch or, if rows is 0, done other work for their input.
func (c *capacity) worked(i interval, rows int) {
	if c == nil {
		return
	}
	now := time.Since(c.epoch)
	cost := (now - i.began - (c.excluded - i.excluded)).Seconds()
	if rows > 0 {
		overhead := c.overhead.update(float64(rows), cost)
		cost -= overhead
		// With few batches per second, the small windows of the start would otherwise count as a cost for minutes.
		c.cost *= max(1-overhead/local.Patience.Seconds(), 0)
		if c.burst != nil {
			c.burst.add(rows, i.began, now)
		}
	}
	c.newRows, c.newCost = c.newRows+rows, c.newCost+cost
	if now-c.estimatedAt >= estimateEvery || c.limit > 0 && c.newRows*fetchesPerCapacity >= c.limit {
		c.estimatedAt = now
		c.estimate()
	}
}

func (c *capacity) estimate() {
	patience := local.Patience.Seconds()
	cost := max(c.newCost, 0)
	for _, e := range c.edges {
		cost = max(cost, e.load.takeWindowsUsed(e.targets)*patience)
	}
	if rows := float64(c.newRows); rows > 0 && cost >= patience/surprise && cost*c.rows > surprise*c.cost*rows {
		c.rows, c.cost = 0, 0 // the rows have become much more expensive
	}
	c.rows, c.cost = c.rows+float64(c.newRows), c.cost+cost
	c.newRows, c.newCost = 0, 0
	if c.cost > patience {
		c.rows, c.cost = c.rows*patience/c.cost, patience
	}
	limit, rows := 0, c.rows*patience/max(c.cost, patience/maxExtrapolation)
	if c.burst != nil {
		rows = min(rows, c.burst.rows)
	}
	if rows < ampleCapacity {
		limit = max(int(rows), 1)
	}
	if limit != c.limit {
		c.limit = limit
		c.publish(limit)
	}
}

// batchOverhead estimates the time that a batch takes regardless of its size, such as the round trip of a lookup join.
// Smaller batches do not save this time, so counting it would shrink them to single rows. It is the intercept of a linear
// regression over recent batches.
type batchOverhead struct {
	weight, rows, squares, cost, products float64 // decaying sums
	seconds                               float64
}

const (
	overheadDecay = 31.0 / 32
	// minSizeVariance is the variance of batch sizes, relative to their squared mean, below which the estimate is kept.
	minSizeVariance = 0.02
)

// update adds a batch and returns the overhead.
func (o *batchOverhead) update(rows, cost float64) float64 {
	o.weight = o.weight*overheadDecay + 1
	o.rows = o.rows*overheadDecay + rows
	o.squares = o.squares*overheadDecay + rows*rows
	o.cost = o.cost*overheadDecay + cost
	o.products = o.products*overheadDecay + rows*cost
	if variance := o.weight*o.squares - o.rows*o.rows; variance > minSizeVariance*o.rows*o.rows {
		perRow := max(0, (o.weight*o.products-o.rows*o.cost)/variance)
		o.seconds = max(0, (o.cost-perRow*o.rows)/o.weight)
	}
	return o.seconds
}

// poll polls the source, and measures the work on what it emits.
func (t *Task) poll() (more bool, err error) {
	before, work := t.chain.recordsRead(), t.capacity.begin()
	if more, err = t.chain.source.Poll(); more {
		t.capacity.worked(work, int(t.chain.recordsRead()-before))
	}
	return more, err
}

// recordsRead returns the number of records that the sources of the chain have emitted or rejected.
func (c *chain) recordsRead() (sum uint64) {
	for _, n := range c.nodes {
		if n.inputs == 0 {
			sum += n.meter.RecordsIn.Load() + n.meter.DeadLetters.Load()
		}
	}
	return sum
}

// flush lets operators emit the rows that they have gathered, and measures the work on these rows.
func (t *Task) flush() error {
	if len(t.chain.flushers) > 0 {
		defer t.capacity.worked(t.capacity.begin(), 0)
	}
	return t.chain.flush()
}
