package runtime

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/base/testseed"
)

// batchOf returns keys of which a given share is the hot key.
func batchOf(r *rand.Rand, rows int, heavy float64) (*key.Keys, []uint64) {
	keys := &key.Keys{}
	keys.Reset()
	for range rows {
		name := "the heavy one"
		if r.Float64() >= heavy {
			name = fmt.Sprint(r.IntN(100_000))
		}
		keys.Append(key.AppendBytes(nil, name, key.Last))
	}
	return keys, key.HashAll(keys, nil)
}

func TestAKeyWithALargeShareIsFoundAndNoOther(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	want := string(key.AppendBytes(nil, "the heavy one", key.Last))
	for _, rows := range []int{1, 3, 1000} {
		for _, share := range []float64{0, 0.05, 0.5, 1} {
			h := &heavy{stage: 3}
			for range 3000 {
				h.look(batchOf(r, rows, share))
			}
			got := h.list()
			switch {
			case share < HeavyShare:
				if len(got) > 0 {
					t.Errorf("%d rows a batch, a share of %v: %v", rows, share, got)
				}
			case len(got) != 1 || string(got[0].Key) != want || got[0].Stage != 3:
				t.Errorf("%d rows a batch, a share of %v: %v", rows, share, got)
			case got[0].Share > share+0.1 || got[0].Share < share-0.2:
				t.Errorf("%d rows a batch: a share of %v, want %v", rows, got[0].Share, share)
			}
		}
	}
	if n := testing.AllocsPerRun(100, func() { (&heavy{}).look(&key.Keys{}, nil) }); n > 1 {
		t.Errorf("a look at nothing allocates %v times", n)
	}
}

func TestAFormerHotKeyIsNoLongerReported(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	h := &heavy{}
	for range 2000 {
		h.look(batchOf(r, 1000, 1))
	}
	for range 5000 {
		h.look(batchOf(r, 1000, 0))
	}
	if got := h.list(); len(got) > 0 {
		t.Errorf("still told of: %v", got)
	}
}
