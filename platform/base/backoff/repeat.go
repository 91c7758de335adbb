package backoff

import (
	"sync"
	"time"
)

// Repeat calls step in the background, first immediately and then after each delay that step returns, until step returns
// false. Unlike a loop with Sleep, it has no goroutine between the calls, whose stack the garbage collector would scan.
// The function stop prevents further calls, and waits for a running one.
func Repeat(step func() (delay time.Duration, again bool)) (stop func()) {
	var (
		mu      sync.Mutex // guards timer and stopped
		timer   *time.Timer
		stopped bool
	)
	done := make(chan struct{})
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(0, func() {
		delay, again := step()
		mu.Lock()
		defer mu.Unlock()
		if again && !stopped {
			timer.Reset(delay)
		} else {
			close(done)
		}
	})
	return func() {
		mu.Lock()
		stopped = true
		if timer.Stop() {
			close(done)
		}
		mu.Unlock()
		<-done
	}
}
