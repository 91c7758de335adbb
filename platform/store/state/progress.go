package state

import "sync/atomic"

// IOCounter is an optional interface for backends whose task can wait for the disk.
type IOCounter interface {
	// CountIO makes the backend increment a counter as its file operations advance, from any goroutine. The counter
	// distinguishes a task that waits for a slow disk from a stuck task.
	CountIO(steps *atomic.Uint64)
}

// CountIO calls the backend's CountIO, if it has one.
func CountIO(b Backend, steps *atomic.Uint64) {
	if counter, ok := b.(IOCounter); ok {
		counter.CountIO(steps)
	}
}
