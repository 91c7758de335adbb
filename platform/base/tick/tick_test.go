package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestNextReturnsTheTimeUntilAMultipleOfThePeriod(t *testing.T) {
	const ms = time.Millisecond
	for elapsed, want := range map[time.Duration]time.Duration{0: 100 * ms, 230 * ms: 70 * ms, 87 * ms: 13 * ms, 99 * ms: 101 * ms} {
		synctest.Test(t, func(t *testing.T) { // the clock starts at midnight
			time.Sleep(elapsed)
			if got := Next(100 * ms); got != want {
				t.Errorf("after %s: got %s, want %s", elapsed, got, want)
			}
		})
	}
}
