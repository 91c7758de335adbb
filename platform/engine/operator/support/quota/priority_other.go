//go:build !linux

package quota

import "time"

// lowerPriority: elsewhere priorities are of processes.
func lowerPriority() {}

// ThreadTime is the clock's, for want of the thread's.
func ThreadTime() time.Duration { return time.Since(start) }

var start = time.Now()
