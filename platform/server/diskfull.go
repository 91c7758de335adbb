package server

import (
	"path/filepath"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/diskspace"
)

const (
	// minFreeBytes is the free space below which the disk counts as full. The embedded NATS requires as much to recover.
	minFreeBytes = 1 << 20
	// lowFreeBytes is the free space below which a stream's failure is attributed to the disk. A write that did not fit
	// can leave up to its own size free.
	lowFreeBytes = 32 << 20
	// diskCheckInterval is how long the result of a check is reused, if it has found more than ampleFreeBytes.
	diskCheckInterval = 50 * time.Millisecond
	ampleFreeBytes    = 1 << 30
)

// diskFull returns a function that reports whether the disk of the embedded NATS is full. It is cheap enough for each request.
func (s *process) diskFull() func() bool {
	var (
		mu          sync.Mutex // guards what follows
		checked     time.Time
		total, free int64
	)
	dir := filepath.Join(s.options.DataDir, "nats")
	return func() bool {
		mu.Lock()
		defer mu.Unlock()
		if free <= ampleFreeBytes || time.Since(checked) > diskCheckInterval {
			total, free = diskspace.Of(dir)
			checked = time.Now()
		}
		return total > 0 && (free < minFreeBytes || free < lowFreeBytes && s.natsTrouble() != "")
	}
}
