package sink

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeTransactionsWaitForTheBlockCacheToExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle, begin := NewThrottle(100<<20), time.Now()
		for i, step := range []struct {
			bytes   int64
			windows int
		}{{60 << 20, 0}, {40 << 20, 0}, {1 << 10, 0}, {1 << 20, 1}, {99 << 20, 1}, {500 << 20, 2}, {1 << 20, 3}} {
			if err := throttle.Wait(t.Context(), step.bytes); err != nil {
				t.Fatal(err)
			}
			if got, want := time.Since(begin), time.Duration(step.windows)*throttleWindow; got != want {
				t.Fatalf("transaction %d was admitted after %s, want %s", i, got, want)
			}
		}
	})
}
