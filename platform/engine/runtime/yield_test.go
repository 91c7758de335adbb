package runtime

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/raftmeta/jobgraph"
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

func TestWokenTasksOfAWideStageWaitForTheirTurn(t *testing.T) {
	defer func(original chan struct{}) { yielding = original }(yielding)
	synctest.Test(t, func(t *testing.T) {
		yielding = make(chan struct{}, 1)
		yielding <- struct{}{} // a busy task
		var narrow, wide atomic.Bool
		for parallelism, working := range map[int]*atomic.Bool{wideStage: &narrow, wideStage + 1: &wide} {
			task := &Task{spec: TaskSpec{Stage: &jobgraph.Stage{Parallelism: parallelism}}}
			go func() {
				task.atWork()
				working.Store(true)
			}()
		}
		synctest.Wait()
		if !narrow.Load() || wide.Load() {
			t.Errorf("working: narrow stage %t, wide stage %t; expected only the narrow one", narrow.Load(), wide.Load())
		}
		<-yielding
		synctest.Wait()
		if !wide.Load() {
			t.Error("the task of the wide stage did not get its turn")
		}
	})
}

func TestOnlyTasksWithRepeatedFullTurnsWaitBehindBusyTasks(t *testing.T) {
	defer func(original chan struct{}) { yielding = original }(yielding)
	for _, c := range []struct {
		idle, work time.Duration
		steps      int64 // of 10, before the task waits
	}{
		{time.Second, 50 * time.Millisecond, 10},
		{time.Millisecond, 100 * time.Microsecond, 10},
		{time.Millisecond, 2 * time.Millisecond, 1},
		{0, time.Second, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			yielding = make(chan struct{}, 1)
			yielding <- struct{}{} // a busy task
			var steps atomic.Int64
			var task sync.WaitGroup
			task.Go(func() {
				var turns turnTimer
				for range 10 {
					time.Sleep(c.idle)
					turns.began = time.Now()
					time.Sleep(c.work)
					turns.share(time.Now())
					steps.Add(1)
				}
			})
			time.Sleep(time.Minute)
			if got := steps.Load(); got != c.steps {
				t.Errorf("idle for %v, working for %v: %d steps, expected %d", c.idle, c.work, got, c.steps)
			}
			<-yielding
			task.Wait()
		})
	}
}
