package source

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/record/element"
)

func TestABatchIsOnTimeOnlyIfNoRowIsLateOrTooFarAhead(t *testing.T) {
	const bound = 4 * millisecond
	r, accepted := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		var times, marks []int64
		watermark, plain := element.MinTime, true
		for range 1 + r.IntN(4) {
			at := (r.Int64N(10)-5)*millisecond + r.Int64N(3) - 1
			mark := at - r.Int64N(4)*millisecond
			plain = plain && at > watermark && at <= bound
			times, marks, watermark = append(times, at), append(marks, mark), max(watermark, covered(mark))
		}
		if latest, ok := onTime(times, marks, bound); ok {
			if accepted++; !plain || covered(latest) != watermark {
				t.Fatalf("times %v with watermarks %v were accepted with the watermark %d", times, marks, latest)
			}
		}
	}
	if accepted < 5000 {
		t.Errorf("only %d batches were accepted", accepted)
	}
}
