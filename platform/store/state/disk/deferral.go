package disk

import "time"

const (
	// runBytesPerSecond is about how fast the tier's memory is written to a run. A task that is out of memory waits for a
	// commit for as long as that would take, so it loses at most twice the time of the better choice.
	runBytesPerSecond = 128 << 20
	// maxBackoff limits the barriers for which deferral stays disabled.
	maxBackoff = 15
	// An early spill leaves one part in marginShare of a generation's memory unused, because epochs vary.
	marginShare = 8
)

// deferral postpones the run of an epoch's last generation. The checkpoint contains the same changes, so the run is
// unnecessary if the commit arrives before the task requires the memory. It belongs to the task's goroutine.
type deferral struct {
	enabled bool
	stop    chan struct{} // closed to write the deferred generations; nil if none has been deferred since

	// If a commit arrives too late, the following barriers write their runs immediately, concurrently with the task.
	late    bool
	backoff int // the barriers after the next late commit
	paused  int // the barriers that remain

	frozenBytes   int64 // the memory of this epoch's generations so far
	expectedBytes int64 // that of the last epoch
}

// begin returns the channel that ends the wait of a deferred generation.
func (d *deferral) begin() <-chan struct{} {
	if d.stop == nil {
		d.stop = make(chan struct{})
	}
	return d.stop
}

// end makes all deferred generations proceed.
func (d *deferral) end() {
	if d.stop != nil {
		close(d.stop)
		d.stop = nil
	}
}

// nextEpoch decides whether the coming epoch's last generation is deferred.
func (d *deferral) nextEpoch(follows bool) {
	switch {
	case d.late:
		d.late, d.paused, d.backoff = false, d.backoff, min(2*d.backoff+1, maxBackoff)
	case d.paused > 0:
		d.paused--
	case d.enabled:
		d.backoff /= 2
	}
	d.enabled = follows && d.paused == 0
	d.expectedBytes, d.frozenBytes = d.frozenBytes, 0
}

// spillsEarly reports whether a generation should be spilled before it has reached maxBytes. If the epoch is expected to
// exceed that size, only its excess is written to a run, and its last generation is as large as possible.
func (d *deferral) spillsEarly(dirtyBytes, maxBytes int64) bool {
	remaining := d.expectedBytes - d.frozenBytes
	return d.enabled && remaining > maxBytes && dirtyBytes > remaining-maxBytes+maxBytes/marginShare
}

// awaitMerge waits until the oldest unmerged generation is in the tree, preferably through its commit.
func (b *Backend) awaitMerge() {
	if b.deferral.stop != nil && b.unmerged > 0 {
		timeout := time.NewTimer(time.Duration(float64(b.usedBytes()) / runBytesPerSecond * float64(time.Second)))
		defer timeout.Stop()
		select {
		case number := <-b.merged:
			b.markMerged(number)
			return
		case <-timeout.C:
			b.deferral.late = true
		}
	}
	b.settle(wait)
}
