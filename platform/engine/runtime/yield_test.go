package runtime

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

// A goroutine that the network wakes joins the global run queue, as one that calls Gosched does.
func TestOtherGoroutinesDoNotWaitBehindAllBusyTasks(t *testing.T) {
	tasks := 200 * cap(yielding)
	var turns atomic.Int64
	var stop atomic.Bool
	var busy sync.WaitGroup
	for range tasks {
		busy.Go(func() {
			for !stop.Load() {
				turns.Add(1)
				yield()
			}
		})
	}
	for turns.Load() < int64(10*tasks) {
		runtime.Gosched()
	}
	waits := make([]int64, 201)
	for i := range waits {
		before := turns.Load()
		runtime.Gosched()
		waits[i] = turns.Load() - before
	}
	stop.Store(true)
	busy.Wait()
	slices.Sort(waits)
	if median := waits[len(waits)/2]; median > int64(tasks/8) {
		t.Errorf("a goroutine waited for %d turns of %d tasks", median, tasks)
	}
}
