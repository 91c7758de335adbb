package wakeup

import (
	"context"
	"time"
)

// progressEvery is how often sleeping pipelines are checked for event time that has advanced without records.
const progressEvery = 2 * time.Second

// watchProgress wakes the pipelines that Options.Due yields, until ctx is canceled.
func (b *Watcher) watchProgress(ctx context.Context) {
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if !b.hasSleepers() { // only the leader has any
			continue
		}
		limited, cancel := context.WithTimeout(ctx, lookLimit)
		for uid := range b.options.Due(limited, b.isAsleep) {
			b.mu.Lock()
			s := b.sleepers[uid]
			b.drop(s)
			b.mu.Unlock()
			if s != nil { // otherwise it has woken in the meantime
				s.called(true, false)
			}
		}
		cancel()
	}
}

func (b *Watcher) hasSleepers() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.sleepers) > 0
}

func (b *Watcher) isAsleep(uid string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sleepers[uid] != nil
}
