package worker

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeCompactionsYieldToARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			mib         int64
			segments    int
			since, want time.Duration
		}{
			{63, 20, 0, 0},
			{64, 20, 0, 2 * time.Second},
			{5000, 20, 3 * time.Second, 7 * time.Second},
			{5000, 20, time.Minute, 0},
			{5000, slowAtSegments, 0, 0},
		} {
			restored := &compactor{restored: time.Now().Add(-c.since), live: c.segments}
			if got := restored.restoreDelay(c.mib << 20); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		}
	})
}
