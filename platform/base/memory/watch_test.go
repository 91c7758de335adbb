package memory

import (
	"errors"
	"runtime"
	"testing"
	"time"
)

func TestTheCollectorAllowsForMemoryOutsideTheHeap(t *testing.T) {
	for outside, want := range map[int64]int64{0: 768, 400: 368, 900: 256} {
		if got := (sample{outside: outside * mib}).goLimit(1024*mib) / mib; got != want {
			t.Errorf("with %d MiB outside the heap, the limit is %d MiB, want %d", outside, got, want)
		}
	}
}

func TestPressureAbortsTheLargestQueryFirst(t *testing.T) {
	root, aborted := NewRoot(0), make(chan string, 3)
	operatorOf(root, "a", "pipeline").Charge(100)
	for name, size := range map[string]int64{"small": 1, "large": 3, "medium": 2} {
		query := root.Namespace(name).Child(Query, name, 0)
		query.Child(Operator, "op", 0).Charge(size)
		query.OnAbort(func(err error) {
			if pressure := (*PressureError)(nil); !errors.As(err, &pressure) {
				t.Errorf("aborted with %v", err)
			}
			aborted <- name
		})
	}
	unaccounted := make([]byte, 32*mib)
	runtime.GC()
	defer Watch(32*mib, root)()
	for _, want := range []string{"large", "medium", "small"} {
		select {
		case got := <-aborted:
			if got != want {
				t.Errorf("aborted %s, want %s", got, want)
			}
		case <-time.After(2 * time.Minute):
			t.Fatalf("%s was not aborted", want)
		}
	}
	runtime.KeepAlive(unaccounted)
}

func TestMoreQueriesAreAbortedTheHigherThePressure(t *testing.T) {
	for live, want := range map[int64]int64{704: 0, 710: 1, 800: 4, 900: 7, 5000: 16} {
		if got := (sample{live: live * mib}).victims(1024*mib, 16); got != want {
			t.Errorf("%d of 16 queries are aborted at %d MiB, want %d", got, live, want)
		}
	}
}

func TestUnreservedMemoryIsTakenFromSpillableMemory(t *testing.T) {
	const limit = 1024 * mib
	root := NewRoot(Budget(limit))
	root.Charge(200 * mib)
	for inUse, want := range map[int64]int64{250: 512, 328: 512, 500: 340, 900: 0} {
		root.withhold(sample{live: (inUse - 100) * mib, outside: 100 * mib}.unreserved(limit, root.Used()))
		if got := root.SpillableLimit() / mib; got != want {
			t.Errorf("%d MiB are spillable with %d MiB in use, want %d", got, inUse, want)
		}
	}
	if err := root.Reserve(312 * mib); err != nil {
		t.Errorf("required memory is affected: %v", err)
	}
}
