package memory

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/weirstream/weir/platform/base/procstats"
)

// A process is sampled more often once it uses a quarter of its limit.
const (
	calmInterval = 250 * time.Millisecond
	busyInterval = 50 * time.Millisecond
)

// PressureError aborts a query when the process is about to exceed its limit.
type PressureError struct{ Limit int64 }

func (e *PressureError) Error() string {
	return fmt.Sprintf("out of memory: the query was aborted because the process is near its memory limit of %s; retry later, or raise --memory-limit",
		FormatBytes(e.Limit))
}

// OnAbort registers a function that stops the account's job. Watch calls it at most once.
func (a *Account) OnAbort(abort func(error)) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abort = abort
}

// abortLargest aborts the job with the highest peak that has registered with OnAbort.
func (a *Account) abortLargest(cause error) {
	var abort func(error)
	a.mu.Lock()
	if largest := a.largestAbortable(); largest != nil {
		abort, largest.abort = largest.abort, nil
	}
	a.mu.Unlock()
	if abort != nil {
		abort(cause)
	}
}

func (a *Account) hasAbortable() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.largestAbortable() != nil
}

func (a *Account) largestAbortable() (largest *Account) {
	if a.abort != nil {
		return a
	}
	for child := range a.children {
		if c := child.largestAbortable(); c != nil && (largest == nil || c.peak > largest.peak) {
			largest = c
		}
	}
	return largest
}

// sample is the memory of the process.
type sample struct {
	runtime int64 // held by the Go runtime, including garbage
	live    int64 // in the heap at the last collection
	outside int64 // mapped for state and guests
}

func takeSample() sample {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	held := int64(s[0].Value.Uint64() - s[1].Value.Uint64())
	return sample{runtime: held, live: int64(s[2].Value.Uint64()), outside: max(procstats.AnonymousBytes()-held, 0)}
}

// anonymousLimit returns the part of a process's limit that remains after the program's code and growth between samples.
func anonymousLimit(limit int64) int64 { return limit - max(limit/8, min(limit/4, 256<<20)) }

// goLimit returns the memory limit for the Go runtime.
func (s sample) goLimit(limit int64) int64 { return max(anonymousLimit(limit)-s.outside, limit/4) }

// critical reports whether collecting garbage may no longer keep the process within its limit.
func (s sample) critical(limit int64) bool { return s.live+s.outside > anonymousLimit(limit)-limit/16 }

// Watch keeps the process within its limit until stop is called. It makes the garbage collector allow for memory outside
// the heap. If memory that no account covers still brings the process near the limit, it aborts queries, the largest
// first.
func Watch(limit int64, root *Account) (stop func()) {
	original := goMemoryLimit()
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		timer := time.NewTimer(0)
		defer timer.Stop()
		for current := original; ; {
			select {
			case <-stopping:
				return
			case <-timer.C:
			}
			s, interval := takeSample(), calmInterval
			if next := min(s.goLimit(limit), original); max(next-current, current-next) > limit/64 { // setting it stops the world
				current = next
				debug.SetMemoryLimit(current)
			}
			if s.runtime+s.outside > limit/4 {
				interval = busyInterval
			}
			if s.critical(limit) && root.hasAbortable() {
				runtime.GC() // the live size can be outdated
				if takeSample().critical(limit) {
					root.abortLargest(&PressureError{Limit: limit})
				}
			}
			timer.Reset(interval)
		}
	}()
	return func() {
		close(stopping)
		<-stopped
		debug.SetMemoryLimit(original)
	}
}
