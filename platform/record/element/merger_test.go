package element

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestAMergerFollowsTheSlowestActiveInput(t *testing.T) {
	type step struct {
		input  int
		w      Watermark
		want   Watermark
		change bool
	}
	a, idle, fin := Active, Idle, Finished
	steps := []step{
		{0, Watermark{10, a}, Watermark{MinTime, a}, false}, // input 1 has said nothing yet
		{1, Watermark{5, a}, Watermark{5, a}, true},
		{1, Watermark{20, a}, Watermark{10, a}, true},
		{0, Watermark{10, idle}, Watermark{20, a}, true},    // an idle input holds nothing back
		{0, Watermark{12, a}, Watermark{20, a}, false},      // awake again behind the rest: time does not run back
		{1, Watermark{30, idle}, Watermark{20, a}, false},   // only input 0 counts, at 12
		{0, Watermark{12, idle}, Watermark{30, idle}, true}, // all idle: what the furthest reached
		{1, Watermark{30, fin}, Watermark{30, idle}, false},
		{0, Watermark{40, fin}, Watermark{MaxTime, fin}, true},
	}
	m := NewMerger(2)
	for i, s := range steps {
		got, changed := m.Update(s.input, s.w)
		if got != s.want || changed != s.change {
			t.Fatalf("step %d: got %v %v, want %v %v", i, got, changed, s.want, s.change)
		}
	}
}

func TestAMergedWatermarkNeverRunsBackNorPassesAnActiveInputThatNeverSlept(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		n := 1 + r.IntN(5)
		m := NewMerger(n)
		at := make([]int64, n)
		last := MinTime
		for range 300 {
			i := r.IntN(n)
			at[i] += int64(r.IntN(10))
			status := Active
			if i != 0 && r.IntN(4) == 0 {
				status = Idle
			}
			w, _ := m.Update(i, Watermark{at[i], status})
			if w.Time < last {
				t.Fatalf("ran back from %d to %d", last, w.Time)
			}
			if w.Time > at[0] { // input 0 is never idle, so nothing may pass it
				t.Fatalf("watermark %d passed input 0 at %d", w.Time, at[0])
			}
			last = w.Time
		}
	}
}

// One task has resumed and become idle again, while its replica has not yet forwarded the rows before time 30.
func TestAnIdleReplicaHoldsBackTheTimeUntilItCatchesUp(t *testing.T) {
	m := NewMerger(2)
	m.Replicas = true
	for i, step := range []struct {
		input    int
		in, want Watermark
	}{
		{0, Watermark{Time: 10, Status: Idle}, Watermark{Time: MinTime}},
		{1, Watermark{Time: 10, Status: Idle}, Watermark{Time: 10, Status: Idle}},
		{1, Watermark{Time: 30}, Watermark{Time: 10}},
		{1, Watermark{Time: 30, Status: Idle}, Watermark{Time: 10, Status: Idle}},
		{0, Watermark{Time: 30}, Watermark{Time: 30}},
		{0, Watermark{Time: 30, Status: Idle}, Watermark{Time: 30, Status: Idle}},
	} {
		if got, _ := m.Update(step.input, step.in); got != step.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, step.want)
		}
	}
}
