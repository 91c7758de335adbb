package quota

import (
	"syscall"
	"time"
)

// lowerPriority makes the calling thread give way: beside an ordinary one it gets a
// tenth of a processor (see Stretch). Where that is refused, it runs as before.
func lowerPriority() {
	const nice = 10
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), nice)
}

// ThreadTime is the processor time of the calling thread so far.
func ThreadTime() time.Duration {
	const thisThread = 1 // RUSAGE_THREAD
	var u syscall.Rusage
	if err := syscall.Getrusage(thisThread, &u); err != nil {
		return time.Since(start)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

var start = time.Now()
