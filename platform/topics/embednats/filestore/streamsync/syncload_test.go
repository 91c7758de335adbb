package streamsync

import (
	"testing"
	"time"
)

func TestOnlyABusySyncerHasASpareProcessor(t *testing.T) {
	spares, now := 0, time.Now()
	l := syncLoad{since: now, addSpare: func() func() { spares++; return func() { spares-- } }}
	for _, step := range []struct{ percent, want int }{{10, 0}, {40, 0}, {90, 1}, {40, 1}, {10, 0}, {90, 1}} {
		for range 100 {
			now = now.Add(10 * time.Millisecond)
			l.note(now.Add(-time.Duration(step.percent)*100*time.Microsecond), now)
		}
		if spares != step.want {
			t.Errorf("%d spares at %d%%, want %d", spares, step.percent, step.want)
		}
	}
	if l.release(); spares != 0 {
		t.Errorf("%d spares remain", spares)
	}
}
