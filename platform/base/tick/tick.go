// Package tick aligns periodic work, so that an almost idle process wakes once for all of it. Waking costs more CPU time
// than most of that work.
package tick

import "time"

// Next returns the time until the next multiple of a period on the wall clock. It skips a multiple that is less than an
// eighth of the period away, because a timer can expire slightly before the one that it was set for.
func Next(period time.Duration) time.Duration {
	wait := period - time.Duration(uint64(time.Now().UnixNano())%uint64(period))
	if wait < period/8 {
		return wait + period
	}
	return wait
}
