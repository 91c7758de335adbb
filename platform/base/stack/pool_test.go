package stack

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// synctest fails if a goroutine remains after Release.
func TestFunctionsRunConcurrentlyAndReleaseEndsAllGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		for count := range 3 * maxIdle {
			var group sync.WaitGroup
			var ran atomic.Int64
			begun := time.Now()
			for range count + 1 {
				p.Go(&group, func() {
					time.Sleep(time.Second)
					ran.Add(1)
				})
			}
			group.Wait()
			if took := time.Since(begun); took != time.Second || ran.Load() != int64(count+1) || len(p.idle) != min(count+1, maxIdle) {
				t.Errorf("%d of %d functions ran in %s, and %d goroutines are idle", ran.Load(), count+1, took, len(p.idle))
			}
			if count%3 == 2 {
				p.Release()
			}
		}
	})
}
