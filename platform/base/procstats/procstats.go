// Package procstats reports the CPU and memory usage of the current process. It does not depend on other Weir packages.
package procstats

import (
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/maxprocs"
)

// Snapshot holds the resource usage of a process.
type Snapshot struct {
	Used        float64 // CPUs in use, averaged over the last few seconds
	Processors  int     // CPUs available
	MemoryBytes int64   // current memory usage
	LimitBytes  int64   // the memory of the machine or container; 0 if unknown
}

// span is the minimum period over which CPU usage is averaged. A shorter one is noisy, and a longer one lags.
const span = 5 * time.Second

// Meter samples the resource usage of this process.
type Meter struct {
	now  func() time.Time
	used func() time.Duration // CPU time since the process started

	mu           sync.Mutex // guards what follows
	older, newer reading
}

type reading struct {
	at   time.Time
	used time.Duration
}

// CPUTime returns the total CPU time of the process.
func CPUTime() time.Duration { return processorTime() }

// NewMeter returns a meter that starts now.
func NewMeter() *Meter { return newMeter(time.Now, processorTime) }

func newMeter(now func() time.Time, used func() time.Duration) *Meter {
	m := &Meter{now: now, used: used}
	m.older = reading{now(), used()}
	m.newer = m.older
	return m
}

// Read returns the current resource usage.
func (m *Meter) Read() Snapshot {
	memory, limit := memoryBytes()
	return Snapshot{Used: m.busy(), Processors: maxprocs.Available(), MemoryBytes: memory, LimitBytes: limit}
}

// busy returns the average number of CPUs in use since the older reading, which is one or two spans old.
func (m *Meter) busy() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := reading{m.now(), m.used()}
	from := m.older
	if r.at.Sub(m.newer.at) >= span {
		m.older, m.newer = m.newer, r
	}
	passed := r.at.Sub(from.at)
	if passed <= 0 {
		return 0
	}
	return max(0, float64(r.used-from.used)/float64(passed))
}
