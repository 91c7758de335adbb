package memory

import (
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"
)

func TestMemoryIsGivenBackWhenABurstIsOver(t *testing.T) {
	for _, c := range []struct {
		name  string
		grown []uint64 // a step, in MiB; then 100 steps at rest
		want  []int    // steps after which memory is given back
	}{
		{"never at rest", []uint64{0, 1, 31, 0}, nil},
		{"not during a steady load", []uint64{33, 30, 34, 12, 31}, []int{6, 7, 9, 13, 21, 37}},
		{"when it is over, and ever more seldom", []uint64{500, 32}, []int{3, 4, 6, 10, 18, 34}},
		{"from the beginning after the next", []uint64{500, 3, 500}, []int{2, 4, 5, 7, 11, 19, 35}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, total := burst{allocated: 7}, uint64(7)
			var got []int
			for i, g := range append(c.grown, make([]uint64, 100)...) {
				total += g * mib
				if b.over(total) {
					got = append(got, i+1)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("given back after steps %v, want %v", got, c.want)
			}
		})
	}
}

func TestAHeapAtRestLosesItsGarbage(t *testing.T) {
	t.Setenv("GOGC", "off")
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // nobody else collects
	defer tend(20 * time.Millisecond)()
	for range 8 {
		kept = make([]byte, 2*busyBytes)
	}
	kept = nil
	var m runtime.MemStats
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if runtime.ReadMemStats(&m); m.HeapInuse < busyBytes && m.HeapIdle-m.HeapReleased < busyBytes {
			return
		}
	}
	t.Errorf("%d MiB in use and %d MiB idle are still there", m.HeapInuse>>20, (m.HeapIdle-m.HeapReleased)>>20)
}

var kept []byte // on the heap, whatever the compiler finds out
