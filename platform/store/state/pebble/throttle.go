package pebble

import (
	"sync/atomic"
	"time"
)

// Limits of the write throttle.
const (
	// l0Slow is the number of sublevels in level 0 above which each new one delays the task.
	l0Slow = l0Threshold + 10
	// The delay is delayStep times the square of the excess sublevels, up to maxDelay.
	delayStep = 2 * time.Millisecond
	maxDelay  = time.Minute
	// One batch incurs at most batchPause of the delay, and one spill of window state at most spillPause.
	batchPause = 2 * time.Second
	spillPause = 10 * time.Second
)

// throttle slows a task down to the rate of compaction.
//
// Pebble does not limit ingested files, and blocks all other writes until level 0 has shrunk, which can take minutes if
// the state is large. A checkpoint times out if its task makes no progress for that long. The throttle replaces Pebble's
// limit with short pauses between batches. A file that waits for the reclaimer counts as a sublevel, so that such files
// cannot fill the disk.
type throttle struct {
	sublevels int          // owned by the goroutine that merges
	owed      atomic.Int64 // the remaining delay, as a time.Duration
}

// update records the number of sublevels after a merge. Small merges share a memtable, so only merges that add a
// sublevel cause a delay.
func (t *throttle) update(sublevels int) {
	added, excess := sublevels > t.sublevels, sublevels-l0Slow
	t.sublevels = sublevels
	switch {
	case excess <= 0:
		t.owed.Store(0)
	case added:
		t.owed.Store(int64(min(time.Duration(excess*excess)*delayStep, maxDelay)))
	}
}

// nextPause returns how long the task must sleep now, up to limit.
func (t *throttle) nextPause(limit time.Duration) time.Duration {
	owed := t.owed.Load()
	if owed == 0 {
		return 0
	}
	pause := min(owed, int64(limit))
	t.owed.CompareAndSwap(owed, owed-pause) // a concurrent update takes precedence
	return time.Duration(pause)
}
