package nexmark

import (
	"time"

	"golang.org/x/sys/unix"
)

// threadTime is the processor time of the calling thread, to the nanosecond: what getrusage
// says of a thread that runs is as old as its last tick.
func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
