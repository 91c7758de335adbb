package backoff

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelaysDoubleUpToTheMaximumUntilTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		retry := Policy{Initial: time.Second, Max: 5 * time.Second, Timeout: 15 * time.Second}.Start()
		var attempts []int
		for retry.Wait(t.Context()) {
			attempts = append(attempts, int(time.Since(start).Seconds()))
		}
		if want := []int{1, 3, 7, 12, 17}; !slices.Equal(attempts, want) {
			t.Errorf("attempts at %v s, want %v", attempts, want)
		}
		retry.Reset()
		if retry.Expired() || retry.Next() != time.Second {
			t.Error("Reset did not restart the delays and the timeout")
		}
	})
}

func TestWaitStopsWhenTheContextIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		retry := Policy{Initial: time.Hour, Max: time.Hour}.Start()
		if retry.Wait(ctx) || time.Since(start) != time.Second {
			t.Errorf("Wait returned after %v, want false after 1s", time.Since(start))
		}
	})
}
