package source

import (
	"context"
	"log/slog"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxNoted limits the checkpoints whose positions are kept until they are durable.
const maxNoted = 64

// informer notifies a source of its committed positions.
type informer struct {
	source connector.CommitListener
	signal chan struct{} // something was committed
	done   chan struct{} // closed when notifications have ended

	mu        sync.Mutex
	noted     []noted
	committed uint64
}

// noted holds the positions of the task's splits in a checkpoint.
type noted struct {
	checkpoint uint64
	at         map[string]connector.Position
}

// newInformer returns nil for a source that requires no commit notifications.
func newInformer(ctx context.Context, s connector.Source, log *slog.Logger) *informer {
	source, ok := s.(connector.CommitListener)
	if !ok {
		return nil
	}
	i := &informer{source: source, signal: make(chan struct{}, 1), done: make(chan struct{})}
	go func() {
		defer close(i.done)
		for {
			select {
			case <-i.signal:
			case <-ctx.Done():
				return
			}
			if at := i.latest(); at != nil {
				if err := source.Inform(ctx, at); err != nil && ctx.Err() == nil {
					log.Warn("failed to report committed positions to the source system", "error", err)
				}
			}
		}
	}()
	return i
}

// note records the positions of a checkpoint.
func (i *informer) note(checkpoint uint64, splits []*split) {
	if i == nil {
		return
	}
	at := make(map[string]connector.Position, len(splits))
	for _, s := range splits {
		if s.Position != nil {
			at[s.id] = s.Position
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.noted) == maxNoted {
		i.thin()
	}
	i.noted = append(i.noted, noted{checkpoint, at})
}

// thin drops every second entry of the older half. Hundreds of checkpoints can be committed while one is copied to the
// bucket, and an entry at or shortly before that one must remain. The lock is held.
func (i *informer) thin() {
	kept := i.noted[:0]
	for n, entry := range i.noted {
		if n%2 == 0 || n >= maxNoted/2 {
			kept = append(kept, entry)
		}
	}
	i.noted = kept
}

// latest returns the positions of the last committed checkpoint, or nil if they were already returned.
func (i *informer) latest() (at map[string]connector.Position) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for len(i.noted) > 0 && i.noted[0].checkpoint <= i.committed {
		at = i.noted[0].at
		i.noted = i.noted[1:]
	}
	return at
}

func (i *informer) close() {
	if i != nil {
		<-i.done
	}
}

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return false }

// Committed acknowledges the positions of a checkpoint to the external system once the checkpoint is durable.
func (o *Operator) Committed(c operator.Commit) {
	if !c.Durable {
		return
	}
	checkpoint := c.Checkpoint
	if o.log != nil && checkpoint > o.log.committed.Load() {
		o.log.committed.Store(checkpoint)
		o.log.tables.commit(checkpoint)
	}
	i := o.inform
	if i == nil {
		return
	}
	i.mu.Lock()
	i.committed = max(i.committed, checkpoint)
	i.mu.Unlock()
	select {
	case i.signal <- struct{}{}:
	default:
	}
}
