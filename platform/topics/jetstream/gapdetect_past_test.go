package jetstream

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestTheCountsOfTwoPartitionsAreKnownAtACommonPosition(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		start := r.Uint64N(1 << r.IntN(40))
		lanes := make([]lane, 2)
		took := make([][]uint64, 2)
		for i := range lanes {
			lanes[i] = lane{end: start}
			for range r.IntN(500) {
				to := lanes[i].end + 1 + r.Uint64N(1<<r.IntN(12))
				lanes[i].move(to)
				if r.IntN(3) > 0 { // otherwise it has only kept up with the others
					lanes[i].taken++
					took[i] = append(took[i], to)
				}
			}
		}
		least, most := min(lanes[0].end, lanes[1].end), max(lanes[0].end, lanes[1].end)
		place, level, ok := common(least, most)
		if !ok || place > least || least-place > (most-least)/2 {
			t.Fatalf("ends %d and %d have %d in common, %v", least, most, place, ok)
		}
		if place < start {
			continue
		}
		for i := range lanes {
			want := uint64(0)
			for _, sequence := range took[i] {
				if sequence <= place {
					want++
				}
			}
			var there past
			if !there.decode(lanes[i].past.encode(lanes[i].taken), lanes[i].taken) || there != lanes[i].past {
				t.Fatal("another task has other counts")
			}
			got := there.at(place, level)
			if lanes[i].end == place {
				got = lanes[i].taken
			}
			if got != want {
				t.Fatalf("from %d: up to %d (level %d) %d were taken, and it says %d; ends %d and %d", start, place, level, want, got, lanes[0].end, lanes[1].end)
			}
		}
	}
}
