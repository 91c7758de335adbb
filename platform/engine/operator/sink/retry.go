package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// publish shows an epoch's output and waits until it is on the disk. Until then the
// next snapshot, which does not hold that output any more, is not acknowledged.
func (c *committer) publish(ctx context.Context, checkpoint uint64, transactions []connector.Transaction) error {
	if len(transactions) == 0 {
		return nil
	}
	for republished := 0; ; {
		onDisk := c.onDisk()
		err := c.publishEach(ctx, transactions)
		if republished < maxRepublications && lostOneOf(transactions, err) {
			republished++
			c.ctx.Log.Warn("the destination lost output while it was being published; republishing it", "checkpoint", checkpoint)
			continue
		}
		if err != nil {
			return err
		}
		lost, err := onDisk(ctx)
		if err != nil || !lost {
			return err
		}
		c.ctx.Log.Warn("the NATS host restarted; republishing any output that it lost", "checkpoint", checkpoint)
	}
}

func (c *committer) publishEach(ctx context.Context, transactions []connector.Transaction) error {
	earlier := markSet{}
	for _, t := range transactions {
		if err := c.retry(ctx, t.Checkpoint, func(ctx context.Context) error {
			for {
				c.marks.expect(&t, earlier)
				if err := c.show(ctx, t); !c.marks.excuse(err) {
					return err
				}
			}
		}); err != nil {
			return err
		}
		earlier.add(t.Marks)
	}
	return nil
}

// lostOneOf reports whether err is about the mark of one of the transactions.
func lostOneOf(transactions []connector.Transaction, err error) bool {
	var lost *connector.OutputLost
	return errors.As(err, &lost) && slices.ContainsFunc(transactions, func(t connector.Transaction) bool {
		return t.Writer == lost.Mark.Writer && t.Checkpoint == lost.Mark.Checkpoint
	})
}

// attempt calls publish once. The status reports the destination as unresponsive while it makes no progress.
func (c *committer) attempt(ctx context.Context, publish func(context.Context) error) error {
	var mu sync.Mutex
	answer := operator.NewWait(c.ctx.Meter, silent)
	answer.Begin()
	defer answer.End()
	err := publish(connector.WithProgressListener(ctx, func() {
		c.ctx.Meter.PublishSteps.Add(1)
		mu.Lock()
		defer mu.Unlock()
		answer.End()
		answer.Begin()
	}))
	if err != nil && !isFinal(err) && ctx.Err() == nil {
		c.ctx.Meter.Hear(err.Error()) // before the wait ends, so that the outage keeps its start time
	}
	return err
}

func isFinal(err error) bool {
	return errors.As(err, new(*snapshot.DamageError)) || errors.Is(err, connector.ErrInDoubt) || errors.Is(err, connector.ErrPermanent)
}

// retry is like persist, and counts a transaction.
func (c *committer) retry(ctx context.Context, checkpoint uint64, publish func(context.Context) error) error {
	if err := failpoint.Hit(failpoint.SinkBeforePublish); err != nil {
		return err
	}
	if err := c.persist(ctx, checkpoint, publish); err != nil {
		return err
	}
	c.ctx.Meter.CommittedTransactions.Add(1)
	return failpoint.Hit(failpoint.SinkPublished)
}

// persist calls publish until it succeeds or fails permanently.
func (c *committer) persist(ctx context.Context, checkpoint uint64, publish func(context.Context) error) error {
	failing := time.Now()
	retry := backoff.Policy{Initial: firstRetry, Max: longestWait}.Start()
	for retried := false; ; retried = true {
		err := c.attempt(ctx, publish)
		if retried && (err == nil || isFinal(err)) {
			c.ctx.Meter.Hear("")
		}
		if err == nil {
			return nil
		}
		if lost := (*connector.OutputLost)(nil); errors.As(err, &lost) {
			return lost // without a prefix, so that the catalog's short text contains the range
		}
		if isFinal(err) || ctx.Err() != nil {
			return err
		}
		if c.late(failing) {
			return fmt.Errorf("the job is stopping, but its output could not be published within %s: %w", time.Since(failing).Round(time.Second), err)
		}
		wait := retry.Next()
		c.ctx.Log.Warn("failed to publish committed output; retrying", "checkpoint", checkpoint, "in", wait, "error", err)
		if !backoff.Sleep(ctx, wait) {
			return context.Cause(ctx)
		}
	}
}
