package backoff

import (
	"testing"
	"testing/synctest"
	"time"
)

// Each step takes 2 s and requests a delay of 8 s, so steps run from 0 to 2, 10 to 12 and 20 to 22 s. The third is the last.
func TestStoppingRepeatWaitsOnlyForARunningStep(t *testing.T) {
	for _, c := range []struct{ stopAt, returnsAt, steps int }{{1, 2, 1}, {5, 5, 1}, {11, 12, 2}, {21, 22, 3}, {60, 60, 3}} {
		synctest.Test(t, func(t *testing.T) {
			start, steps := time.Now(), 0
			stop := Repeat(func() (time.Duration, bool) {
				time.Sleep(2 * time.Second)
				steps++
				return 8 * time.Second, steps < 3
			})
			time.Sleep(time.Duration(c.stopAt) * time.Second)
			stop()
			returnsAt := int(time.Since(start).Seconds())
			time.Sleep(time.Hour)
			stop()
			if returnsAt != c.returnsAt || steps != c.steps {
				t.Errorf("stop returned at %d s after %d steps, want %+v", returnsAt, steps, c)
			}
		})
	}
}
