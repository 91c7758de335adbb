package sink

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/panics"
)

// watcher runs concurrently with publishing, and returns the delay before its next call. An error fails the task.
type watcher func(context.Context) (time.Duration, error)

// startWatchers calls each watcher until it fails or ctx ends. The function stop cancels the running calls, and waits for them.
func startWatchers(ctx context.Context, watchers []watcher, fail func(error)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	waits := make([]func(), len(watchers))
	for i, watch := range watchers {
		waits[i] = backoff.Repeat(func() (delay time.Duration, again bool) {
			err := panics.Catch(func() (err error) {
				delay, err = watch(ctx)
				return err
			})
			if err != nil && ctx.Err() == nil {
				fail(err)
			}
			return delay, err == nil && ctx.Err() == nil
		})
	}
	return func() {
		cancel()
		for _, wait := range waits {
			wait()
		}
	}
}
