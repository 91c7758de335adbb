package runtime

import (
	"runtime"
	"time"

	"github.com/weirstream/weir/platform/base/maxprocs"
)

// turn is how long a busy task keeps its CPU. Go preempts a goroutine only after 10 ms, which would delay each step of a
// short request, such as a call to another pipeline's function.
const turn = time.Millisecond

// busyWithin is the most time between two full turns of a busy task. A single turn can also end because the task
// was preempted, or assisted the garbage collector. Hundreds of small tasks would then wait for each other in yield.
const busyWithin = 100 * time.Millisecond

// turnTimer divides the work of a task into turns.
type turnTimer struct{ began, lastEnded time.Time }

// share starts a new turn if the current one is over. A busy task yields first.
func (t *turnTimer) share(now time.Time) {
	if now.Sub(t.began) < turn {
		return
	}
	if t.began.Sub(t.lastEnded) < busyWithin {
		yield()
		now = time.Now()
	}
	t.began, t.lastEnded = now, now
}

// yielding admits tasks to Go's global run queue; the others wait here, in order. A goroutine that the network wakes
// joins the end of that queue. Behind hundreds of busy tasks it would wait for seconds, and the worker would lose its
// lease and its connections.
var yielding = make(chan struct{}, maxprocs.Available())

// yield lets other goroutines run.
func yield() {
	yielding <- struct{}{}
	runtime.Gosched()
	<-yielding
}

// wideStage is the parallelism above which the tasks of a stage yield whenever they wake up. One batch can wake all of
// them. They would fill Go's local run queues, which take precedence over the global one in 60 of 61 cases.
var wideStage = 4 * cap(yielding)

// admit is called when the task wakes up. A task of a wide stage waits for its turn among the busy tasks.
func (t *Task) admit() {
	if t.spec.Stage.Parallelism > wideStage {
		yield()
	}
}
