package hashjoin

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAKeySetContainsExactlyItsValues(t *testing.T) {
	r, centers, built := rand.New(rand.NewPCG(1, 2)), []int64{0, 5000, math.MinInt64 + 99, math.MaxInt64 - 99, math.MaxInt64}, 0
	for range 2000 {
		var keys, probes []int64
		var rows, want []int32
		for center := centers[r.IntN(len(centers))]; len(keys) == 0 || r.IntN(20) > 0; {
			keys = append(keys, center+r.Int64N(199)-99)
		}
		for row := range int32(300) {
			probes, rows = append(probes, centers[r.IntN(len(centers))]+r.Int64N(400)-200), append(rows, row)
			if slices.Contains(keys, probes[row]) {
				want = append(want, row)
			}
		}
		if s := keySetOf(0, keys); s != nil {
			if built++; !slices.Equal(members(s, rows, probes, rows), want) {
				t.Fatalf("keys %v do not select the rows %v of %v", keys, want, probes)
			}
		}
	}
	if built < 1000 {
		t.Errorf("only %d sets were built", built)
	}
}
