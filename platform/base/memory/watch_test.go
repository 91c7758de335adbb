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
