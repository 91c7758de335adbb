package embednats

import (
	"time"

	"golang.org/x/sys/unix"
)

// uptime returns the time since the machine booted. The writes of a killed process are still in the machine's memory.
func uptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
