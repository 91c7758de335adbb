package syntax

import "sync/atomic"

var observer atomic.Pointer[func(text string)]

// ObserveParses passes the text of each parse of a script to a function until stop is called, so that a test can count them. The
// process has one observer at a time, which must be safe for concurrent use.
func ObserveParses(observe func(text string)) (stop func()) {
	observer.Store(&observe)
	return func() { observer.Store(nil) }
}
