package pebble

import (
	"io"
	"sync"
	"sync/atomic"
)

// reclaimer closes read-only files in the background. Closing the last handle of a deleted file frees its blocks. On a file
// system that discards blocks, that takes seconds per gigabyte, and one compaction can retire many gigabytes.
type reclaimer struct {
	running *sync.WaitGroup
	pending atomic.Int64 // files; the throttle limits their number
}

func (r *reclaimer) close(files []io.Closer) {
	if len(files) == 0 {
		return
	}
	r.pending.Add(int64(len(files)))
	r.running.Go(func() {
		for _, f := range files {
			_ = f.Close() // it was only read
			r.pending.Add(-1)
		}
	})
}
