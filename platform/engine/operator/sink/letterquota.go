package sink

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// quotaDelay is the time from a dead letter to the check of the quota, and so also the minimum time between two checks.
const quotaDelay = time.Second

// letterQuota fails the job when its dead letters have reached their quota, because they are never discarded. A task without new
// dead letters sends no request.
type letterQuota struct {
	scheduled atomic.Bool
	written   atomic.Bool // since the last barrier
}

// scheduleQuotaCheck is called at each barrier. The delay lets the checkpoint publish its dead letters.
func (o *Operator) scheduleQuotaCheck() {
	q := &o.letters.quota
	if o.deps.CheckLetters == nil || !q.written.Swap(false) || q.scheduled.Swap(true) {
		return
	}
	o.marks.Go(func() {
		if !backoff.Sleep(o.background, quotaDelay) {
			return
		}
		q.scheduled.Store(false)
		ctx, cancel := context.WithTimeout(o.background, checkTimeout)
		defer cancel()
		if err := o.deps.CheckLetters(ctx, o.ctx.DeadLetters); errors.Is(err, connector.ErrPermanent) { // the next check repeats after other errors
			o.ctx.Fail(err)
		}
	})
}
