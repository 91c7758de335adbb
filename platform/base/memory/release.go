package memory

import (
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	step = time.Second
	// busyBytes is what a process allocates in a step while it is busy: then the
	// collector runs by itself, and pages given back would be needed again.
	busyBytes = 32 << 20
	// calmFactor is by how much the allocation rate must fall to end a burst. A steady load near busyBytes would otherwise
	// force a collection every few seconds.
	calmFactor = 4
	// restSteps is until when memory is given back: a cache that a burst has filled
	// lets go of its buffers late, into pools that keep them for two collections.
	restSteps = 32
)

// Tend paces the garbage collector and releases memory after each burst, until stop is called.
func Tend() (stop func()) { return tend(step) }

func tend(every time.Duration) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	b := burst{allocated: allocated()}
	go func() {
		defer close(stopped)
		tick := time.NewTicker(every)
		defer tick.Stop()
		pacer := gcPacer{percent: defaultGCPercent}
		defer pacer.set(defaultGCPercent)
		for {
			select {
			case <-stopping:
				return
			case <-tick.C:
			}
			total := allocated()
			if pacer.step(total - b.allocated); b.over(total) {
				debug.FreeOSMemory()
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

// allocated is how many bytes the process ever took from its heap.
func allocated() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// burst is what is known of the last one.
type burst struct {
	allocated uint64
	rest      int // steps since it was over; 0: it goes on, or there was none
	seen      bool
	rate      uint64 // the recent peak of the bytes per step
}

// over tells once a step whether to give memory back now: when a burst is over,
// and after 2, 4, 8 steps and so on.
func (b *burst) over(allocated uint64) bool {
	grown := allocated - b.allocated
	b.allocated = allocated
	if grown >= busyBytes {
		b.seen, b.rest, b.rate = true, 0, max(grown, b.rate/2)
		return false
	}
	if !b.seen || grown*calmFactor > b.rate {
		return false
	}
	b.rest++
	b.seen = b.rest < restSteps
	return b.rest&(b.rest-1) == 0
}
