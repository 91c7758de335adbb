package state

import "sync/atomic"

// IOMonitor observes the file operations of a backend.
type IOMonitor struct {
	// Steps is incremented as they advance, from any goroutine. It distinguishes a slow disk from a stuck task.
	Steps *atomic.Uint64
	// Wait encloses the reads for which the task waits, on its goroutine. It can be nil.
	Wait interface {
		Begin()
		End()
	}
	// Checkpoint requests an immediate checkpoint, and pauses the sources until resume is called, from any goroutine. It is
	// nil in a job without checkpoints.
	Checkpoint func() (resume func())
}

// IOCounter is an optional interface for backends whose task can wait for the disk.
type IOCounter interface {
	// CountIO makes the backend report its file operations.
	CountIO(monitor *IOMonitor)
}

// CountIO calls the backend's CountIO, if it has one.
func CountIO(b Backend, monitor *IOMonitor) {
	if counter, ok := b.(IOCounter); ok {
		counter.CountIO(monitor)
	}
}
