// Package stack prepares the stacks of short-lived goroutines.
package stack

import "runtime"

// frameBytes makes the runtime allocate a stack of 16 KiB, which suffices for writing a checkpoint.
const frameBytes = 10 << 10

// Grow enlarges the stack of a goroutine that has just started. Otherwise the runtime doubles the stack several times, and
// adjusts all frames each time, which takes about 15% of the time of writing a small checkpoint.
//
//go:noinline
func Grow() {
	if touch {
		var frame [frameBytes]byte
		runtime.KeepAlive(&frame)
	}
}

// touch is always false, so that the frame is reserved but not cleared.
var touch bool
