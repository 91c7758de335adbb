package disk

import (
	"maps"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/state"
)

func TestValuesThatAreReplacedUnreadMatchAMap(t *testing.T) {
	const keys = 20_000
	r, p := rand.New(rand.NewPCG(testseed.Next(t), 0)), newPipeline(t)
	value := state.Descriptor{Name: "v", Form: state.Single}
	b := open(t, testStore(t, 128<<10), state.Options{Descriptors: []state.Descriptor{value}})
	want, unread := map[string]string{}, 0
	for step := range 90 {
		batch, replaces := state.Keys{Offsets: []int32{0}}, r.IntN(5) > 0
		var names []string
		var hashes []uint64
		for range r.IntN(1500) {
			key := strconv.Itoa(r.IntN(keys))
			names, hashes, batch.Bytes = append(names, key), append(hashes, xxhash.Sum64String(key)), append(batch.Bytes, key...)
			batch.Offsets = append(batch.Offsets, int32(len(batch.Bytes)))
		}
		for i, s := range b.ResolveToReplace(batch, hashes, nil, func() bool { return replaces }) {
			old, existed := want[names[i]]
			if got, found := b.Get(s, 0); found != existed || string(got) != old {
				if unread++; !replaces {
					t.Fatalf("step %d: key %s has %q, want %q", step, names[i], got, old)
				}
			}
			switch {
			case !replaces:
			case r.IntN(5) == 0:
				b.Clear(s, 0)
				delete(want, names[i])
			default:
				want[names[i]] = strings.Repeat(strconv.Itoa(100+step), r.IntN(8))
				check(b.Put(s, 0, []byte(want[names[i]])))
			}
		}
		if b.Advance(1); r.IntN(8) == 0 {
			f := b.Freeze()
			p.commit(f)
			f.Release()
		}
		if step%30 == 29 {
			estimate := b.Stats()
			b = p.restart(b, 1, value)
			got, size := map[string]string{}, 0
			for s := range b.Keys() {
				key, _ := b.Key(s)
				v, _ := b.Get(s, 0)
				got[string(key)], size = string(v), size+len(key)+len(v)
			}
			if !maps.Equal(got, want) {
				t.Fatalf("step %d: the %d restored keys differ from the %d of the map", step, len(got), len(want))
			}
			if math.Abs(float64(estimate.Keys)/float64(len(want))-1) > 0.2 || math.Abs(float64(estimate.StateBytes)/float64(size)-1) > 0.2 {
				t.Errorf("step %d: %d keys with %d bytes are estimated as %+v", step, len(want), size, estimate)
			}
		}
	}
	if unread == 0 {
		t.Error("all values were read")
	}
}
