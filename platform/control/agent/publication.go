package agent

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

// The limits of the wait of an operator.OrderlyFailure.
const (
	publicationTimeout = time.Minute
	publicationPoll    = 20 * time.Millisecond
)

// awaitPublished waits until the catalog records that a checkpoint's output is published, or until the timeout.
func (a *Agent) awaitPublished(ctx context.Context, uid string, checkpoint uint64) {
	ctx, cancel := context.WithTimeout(ctx, publicationTimeout)
	defer cancel()
	for {
		a.mu.Lock()
		l := a.lanes[uid]
		done := l == nil || l.want == nil || l.want.Pipeline.Job.Publish >= checkpoint && !l.want.Pipeline.Job.Unpublished()
		a.mu.Unlock()
		if done || !backoff.Sleep(ctx, publicationPoll) {
			return
		}
	}
}
