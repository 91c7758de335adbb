package json

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestNumbersAreFormattedLikeStrconv(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 200_000 {
		v := int64(r.Uint64()) >> r.IntN(64)
		if i%4 == 0 {
			v = int64(math.Pow10(r.IntN(19))) + r.Int64N(3) - 1
		}
		if got, want := string(appendInt([]byte("0"), v)), "0"+strconv.FormatInt(v, 10); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		short := float64(v) / math.Pow10(r.IntN(10))
		for _, f := range []float64{short, -short, short * 1000, math.Nextafter(short, 0), math.Float64frombits(r.Uint64())} {
			if got, want := string(appendFloat64([]byte("0"), f)), "0"+strconv.FormatFloat(f, 'g', -1, 64); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
}
