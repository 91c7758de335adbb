package workflows

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/service/diagnose"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// A pipeline is counted again when its last count is censusSpacing times as old as that count took. The scans
	// therefore take about 2% of a CPU per pipeline at most.
	censusSpacing = 50
	censusTimeout = 10 * time.Minute
	// censusWait is how long a caller waits for a count before it takes the previous one.
	censusWait = time.Second
)

// Census counts the suspended handlers of pipelines on demand. Tasks cannot do that, because a pipeline with suspended
// handlers is usually asleep.
type Census struct {
	Reader *Reader

	mu     sync.Mutex
	counts map[string]*count // by pipeline UID
	scans  sync.WaitGroup
	closed bool
}

type count struct {
	facts      diagnose.Workflows
	checkpoint uint64
	notBefore  time.Time
	done       chan struct{} // nil unless a scan is running
	cancel     context.CancelFunc
}

// Of returns the latest count of a pipeline, which is empty if it has no workflows or has not been counted yet.
func (c *Census) Of(ctx context.Context, p *catalog.Pipeline) diagnose.Workflows {
	if types, _ := c.Reader.Types(ctx, p); len(types) == 0 || p.Job.Last == nil {
		return diagnose.Workflows{}
	}
	n, done := c.refresh(ctx, p)
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		case <-time.After(censusWait):
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return n.facts
}

func (c *Census) refresh(ctx context.Context, p *catalog.Pipeline) (*count, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.entry(p.UID)
	if c.closed || n.done != nil || n.checkpoint == p.Job.Last.ID || time.Now().Before(n.notBefore) {
		return n, n.done
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), censusTimeout)
	n.done, n.cancel = make(chan struct{}), cancel
	c.scans.Go(func() {
		defer cancel()
		started := time.Now()
		facts, err := c.scan(ctx, p)
		c.mu.Lock()
		defer c.mu.Unlock()
		if n.facts, n.checkpoint = facts, p.Job.Last.ID; err != nil {
			n.facts, n.checkpoint = diagnose.Workflows{Unreadable: err.Error()}, 0
		}
		close(n.done)
		n.done, n.notBefore = nil, time.Now().Add(censusSpacing*time.Since(started))
	})
	return n, n.done
}

// entry forgets deleted pipelines whenever it adds one.
func (c *Census) entry(uid string) *count {
	if c.counts == nil {
		c.counts = map[string]*count{}
	}
	if c.counts[uid] == nil {
		maps.DeleteFunc(c.counts, func(uid string, n *count) bool {
			_, exists := c.Reader.Pipelines.Catalog().Pipeline(uid)
			return !exists && n.done == nil
		})
		c.counts[uid] = &count{}
	}
	return c.counts[uid]
}

// Close ends the scans.
func (c *Census) Close() {
	c.mu.Lock()
	c.closed = true
	for _, n := range c.counts {
		if n.done != nil {
			n.cancel()
		}
	}
	c.mu.Unlock()
	c.scans.Wait()
}

func (c *Census) scan(ctx context.Context, p *catalog.Pipeline) (diagnose.Workflows, error) {
	f := diagnose.Workflows{Suspended: map[string]int64{}, Paused: map[string]int64{}}
	types, err := c.Reader.Types(ctx, p)
	if err != nil {
		return f, err
	}
	for _, t := range types {
		f.Suspended[t.Name], f.Paused[t.Name] = 0, 0
	}
	graph := callGraph{blocked: map[string]blockedHandler{}, suspended: map[string]bool{}}
	err = c.Reader.Each(ctx, p, Selection{}, func(w Workflow) error {
		switch {
		case w.Handler == nil:
			return nil
		case w.Handler.Failure == "":
			f.Suspended[w.Address.Type]++
		default:
			f.Paused[w.Address.Type]++
			f.PausedAddress, f.Failure = w.Address.String(), w.Handler.Failure
		}
		graph.add(w)
		return nil
	})
	f.Deadlock, f.Unanswered = graph.cycle(), graph.unanswered()
	return f, err
}
