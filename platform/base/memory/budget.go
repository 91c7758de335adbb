package memory

import (
	"math"
	"runtime/debug"
	"sync"

	"github.com/weirstream/weir/platform/base/procstats"
)

const (
	// MinLimit is the smallest memory limit of a process.
	MinLimit = 128 << 20
	// fallbackLimit applies on systems that do not report their memory.
	fallbackLimit = 8 << 30
	// minHeadroom is the least that is kept out of the budget of a process with at least twice as much.
	minHeadroom = 512 << 20
)

// goMemoryLimit returns GOMEMLIMIT as it was before this package changed it, or math.MaxInt64.
var goMemoryLimit = sync.OnceValue(func() int64 { return debug.SetMemoryLimit(-1) })

// DefaultLimit returns the memory limit of this process: the smallest of GOMEMLIMIT, the cgroup limit and the physical
// memory.
func DefaultLimit() int64 {
	limit := goMemoryLimit()
	if system := procstats.MemoryLimit(); system > 0 {
		limit = min(limit, system)
	}
	if limit == math.MaxInt64 {
		return fallbackLimit
	}
	return max(limit, MinLimit)
}

// Budget returns how much of a process's memory limit can be reserved. The rest is headroom for checkpoints,
// publishing, compaction, the embedded NATS and garbage that has not been collected yet.
func Budget(limit int64) int64 {
	return limit - max(limit/4, min(limit/2, minHeadroom))
}
