package sink

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of the committer.
const (
	maxCarried  = 16 // epochs that wait for a commit
	firstRetry  = 50 * time.Millisecond
	longestWait = 5 * time.Second
	// lastTries is for how long a job that is to stop tries in vain to publish. Its
	// output stays in its checkpoint, and a resume goes on with it.
	lastTries = 10 * time.Second
	// maxRepublications limits how often an epoch starts again because the destination has lost its first transactions.
	maxRepublications = 3
)

// committer publishes committed transactions in the order of their checkpoints.
//
// A committed epoch holds the next snapshot back until it is published, unless the snapshot refers to it; see backlogOf.
// An epoch that is not committed at the next barrier may have been aborted, so the next snapshot carries its output.
type committer struct {
	show     func(context.Context, connector.Transaction) error
	watchers []watcher
	// together can publish several transactions at once, and returns the others. It can be nil.
	together func(context.Context, uint64, []connector.Transaction) ([]connector.Transaction, error)
	marks    *markTracker
	ctx      *operator.Context
	onDisk   func() func(context.Context) (bool, error) // see Deps
	done     chan struct{}                              // closed when the goroutine has ended; nil before it starts

	signal chan struct{} // something is to be done

	free func() // there may be memory for the writer to take back

	mu        sync.Mutex
	epochs    []*epoch  // in order of checkpoints
	published []*epoch  // whose memory was not taken back yet
	latest    uint64    // the last checkpoint known to be committed
	ending    time.Time // since when the job is to stop; zero: it goes on
}

// epoch is one checkpoint's output.
type epoch struct {
	checkpoint   uint64
	transactions []connector.Transaction // of the task's writers, or of those restored
	carriedBy    uint64                  // the last checkpoint whose snapshot holds them
	report       bool                    // the catalog waits for Published
	committed    bool
	retained     bool // later snapshots can refer to its output
	bytes        int64
	published    chan struct{} // closed when all are visible, and on the disk
}

func newCommitter(show func(context.Context, connector.Transaction) error, ctx *operator.Context, onDisk func() func(context.Context) (bool, error), free func(), restored []connector.Transaction) *committer {
	c := &committer{show: show, marks: newMarkTracker(ctx), ctx: ctx, onDisk: onDisk, free: free, signal: make(chan struct{}, 1)}
	if len(restored) > 0 || ctx.RestoredFrom > 0 {
		c.epochs = append(c.epochs, &epoch{checkpoint: ctx.RestoredFrom, transactions: restored, published: make(chan struct{})})
		c.account(c.epochs[0], 1)
	}
	return c
}

func (c *committer) wait() {
	if c.done != nil {
		<-c.done
	}
}

func (c *committer) wake() {
	select {
	case c.signal <- struct{}{}:
	default:
	}
}

func newEpoch(checkpoint uint64, prepared []connector.Transaction) *epoch {
	e := &epoch{checkpoint: checkpoint, carriedBy: checkpoint, report: true, published: make(chan struct{})}
	for _, t := range prepared {
		if len(t.Chunks) > 0 || t.Spilled != nil {
			e.transactions, e.bytes = append(e.transactions, t), e.bytes+sizeOf(t)
		}
	}
	return e
}

func transactionsOf(epochs []*epoch) (all []connector.Transaction) {
	for _, e := range epochs {
		all = append(all, e.transactions...)
	}
	return all
}

// add queues the epoch of a barrier. It returns the earlier epochs that are not published, and the last committed checkpoint.
func (c *committer) add(next *epoch) (committed, open []*epoch, latest uint64) {
	c.account(next, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.epochs {
		if e.committed {
			committed = append(committed, e)
		} else {
			e.carriedBy, open = next.checkpoint, append(open, e)
		}
	}
	c.epochs = append(c.epochs, next)
	return committed, open, c.latest
}

// inFlight reports whether the checkpoint of the last barrier is not committed yet.
func (c *committer) inFlight() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(c.epochs)
	return n > 0 && c.epochs[n-1].report && !c.epochs[n-1].committed
}

// end says that the job is to stop.
func (c *committer) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ending = time.Now()
}

// late tells whether a job that is to stop has tried in vain for long enough.
func (c *committer) late(failing time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.ending.IsZero() && time.Since(c.ending) > lastTries && time.Since(failing) > lastTries
}

// account adds an epoch's output to the pending bytes and the memory account, or with a sign of -1 removes it.
func (c *committer) account(e *epoch, sign int64) {
	for _, t := range e.transactions {
		size := sign * sizeOf(t)
		c.ctx.Meter.PendingTransactionBytes.Add(size)
		if t.Spilled == nil {
			c.ctx.Memory.Charge(size)
		}
	}
}

func sizeOf(t connector.Transaction) int64 {
	if s, ok := t.Spilled.(*spilledOutput); ok {
		return s.size()
	}
	n := 0
	for _, chunk := range t.Chunks {
		n += len(chunk)
	}
	return int64(n)
}

// committed: every epoch up to the checkpoint is in the catalog, the ones before
// it because it carries them.
func (c *committer) committed(checkpoint uint64) {
	if checkpoint > c.ctx.RestoredFrom {
		c.marks.settleInherited()
	}
	c.mu.Lock()
	c.latest = max(c.latest, checkpoint)
	for _, e := range c.epochs {
		if e.checkpoint <= checkpoint && !e.committed {
			e.committed = true
			// A checkpoint that was given up is published with its successor, which
			// alone the catalog asks for.
			e.report = e.checkpoint == checkpoint
		}
	}
	c.mu.Unlock()
	c.wake()
}

// takeWritten gives the published transactions that no snapshot reads any more:
// one that carries them may still be on its way to files when they are published.
func (c *committer) takeWritten() (out []connector.Transaction) {
	return c.take(func(e *epoch) bool { return e.carriedBy <= c.latest })
}

// takePublished gives all of them. At a barrier the snapshots before it are
// written or given up.
func (c *committer) takePublished() []connector.Transaction {
	return c.take(func(*epoch) bool { return true })
}

func (c *committer) take(which func(*epoch) bool) (out []connector.Transaction) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.published = slices.DeleteFunc(c.published, func(e *epoch) bool {
		if !which(e) {
			return false
		}
		out = append(out, e.transactions...)
		return true
	})
	return out
}

// committedUpTo returns the committed epochs up to a checkpoint that are not published yet, oldest first.
func (c *committer) committedUpTo(checkpoint uint64) []*epoch {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for n < len(c.epochs) && c.epochs[n].committed && c.epochs[n].checkpoint <= checkpoint {
		n++
	}
	return slices.Clone(c.epochs[:n])
}

func (c *committer) latestCommitted() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// run calls publish whenever there may be committed output, and again for as long as it reports progress.
func (c *committer) run(ctx context.Context, publish func(context.Context) (progress bool, err error)) {
	defer close(c.done)
	defer startWatchers(ctx, c.watchers, c.ctx.Fail)()
	for {
		for progress := true; progress; {
			if err := panics.Catch(func() (err error) {
				progress, err = publish(ctx)
				return err
			}); err != nil {
				if ctx.Err() == nil {
					c.ctx.Fail(err)
				}
				return
			}
		}
		select {
		case <-c.signal:
		case <-ctx.Done():
			return
		}
	}
}

// publishOldest publishes the oldest committed epoch, and reports whether there was one.
func (c *committer) publishOldest(ctx context.Context) (bool, error) {
	epochs := c.committedUpTo(math.MaxUint64)
	if len(epochs) == 0 {
		return false, nil
	}
	remaining := epochs[0].transactions
	if c.together != nil {
		var err error
		if remaining, err = c.together(ctx, epochs[0].checkpoint, remaining); err != nil {
			return false, err
		}
	}
	return true, c.complete(ctx, epochs[0], remaining)
}

// complete publishes the remaining transactions of the oldest epoch, and reports it as published.
func (c *committer) complete(ctx context.Context, e *epoch, remaining []connector.Transaction) error {
	if err := c.publish(ctx, e.checkpoint, remaining); err != nil {
		return err
	}
	c.marks.add(marksOf(e.transactions)) // before forget, so that a concurrent barrier finds them in one of the two places
	c.forget(e)
	if e.report {
		c.ctx.Published(e.checkpoint)
	}
	return nil
}

// forget drops a published epoch and lets go of who waits for it.
func (c *committer) forget(e *epoch) {
	c.mu.Lock()
	c.epochs = slices.Delete(c.epochs, 0, 1) // which leaves no pointer to its output behind
	c.published = append(c.published, e)
	c.mu.Unlock()
	for _, t := range e.transactions {
		c.ctx.Meter.BytesOut.Add(uint64(sizeOf(t)))
	}
	c.account(e, -1)
	close(e.published)
	c.free()
}
