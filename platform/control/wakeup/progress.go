package wakeup

import (
	"context"
	"maps"
	"slices"
	"time"
)

// progressEvery is how often sleeping pipelines are checked for event time that has advanced without records.
const progressEvery = 2 * time.Second

// watchProgress wakes the pipelines for which Options.Due returns true, until ctx is canceled.
func (b *Watcher) watchProgress(ctx context.Context) {
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		b.mu.Lock()
		sleepers := slices.Collect(maps.Values(b.sleepers))
		b.mu.Unlock()
		limited, cancel := context.WithTimeout(ctx, lookLimit)
		for _, s := range sleepers {
			if due, err := b.options.Due(limited, s.uid); err == nil && due { // the next tick retries
				b.mu.Lock()
				b.drop(s)
				b.mu.Unlock()
				s.called(true, false)
			}
		}
		cancel()
	}
}
