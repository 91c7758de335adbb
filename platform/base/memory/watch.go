package memory

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/platform/base/tick"
)

// A process is sampled more often once it uses a quarter of its limit.
const (
	calmInterval = 200 * time.Millisecond
	busyInterval = 50 * time.Millisecond
)

// minUnreserved is how much memory a process can use without reservations before its budget shrinks.
const minUnreserved = 128 << 20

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

// abortable returns the number of jobs that can be aborted.
func (a *Account) abortable() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.countAbortable()
}

func (a *Account) countAbortable() (n int64) {
	if a.abort != nil {
		return 1
	}
	for child := range a.children {
		n += child.countAbortable()
	}
	return n
}

// withhold lowers the account's limit for spillable memory by the given amount, which replaces the previous one.
func (a *Account) withhold(bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.withheld = bytes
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

// excess returns by how much the process exceeds the size up to which collecting garbage keeps it within its limit.
func (s sample) excess(limit int64) int64 {
	return s.live + s.outside - (anonymousLimit(limit) - limit/16)
}

// victims returns how many of the abortable jobs must be aborted. Their real sizes are not known, and the others keep
// growing, so it is twice the number whose equal parts would cover the excess.
func (s sample) victims(limit, jobs int64) int64 {
	if s.excess(limit) <= 0 {
		return 0
	}
	return min(jobs, 1+2*jobs*s.excess(limit)/(s.live+s.outside))
}

// unreserved returns how much memory is in use beyond the reservations and the part of the headroom that is meant for it.
func (s sample) unreserved(limit, reserved int64) int64 {
	return max(s.live+s.outside-reserved-max((anonymousLimit(limit)-Budget(limit))/2, minUnreserved), 0)
}

// Watch keeps the process within its limit until stop is called. It makes the garbage collector allow for memory outside
// the heap, and takes memory that no account covers from the spillable memory. If the process still comes near the
// limit, it aborts queries, the largest first.
func Watch(limit int64, root *Account) (stop func()) {
	original := goMemoryLimit()
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		timer := time.NewTimer(0)
		defer timer.Stop()
		for current, live := original, int64(0); ; {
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
			if s.live != live { // only a recent collection can be compared with the reservations
				live = s.live
				root.withhold(s.unreserved(limit, root.Used()))
			}
			if s.excess(limit) > 0 && root.abortable() > 0 {
				runtime.GC() // the live size can be outdated
				for range takeSample().victims(limit, root.abortable()) {
					root.abortLargest(&PressureError{Limit: limit})
				}
			}
			timer.Reset(tick.Next(interval))
		}
	}()
	return func() {
		close(stopping)
		<-stopped
		debug.SetMemoryLimit(original)
	}
}
