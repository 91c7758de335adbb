// Package sysmon slows down the monitor thread of the Go runtime. After every idle moment, that thread polls each 20 µs
// for as long as any goroutine runs, which takes 10 to 20% of the CPU time of a lightly loaded server. See ADR 197.
package sysmon

import (
	"sync"
	"time"
)

var current struct {
	sync.Mutex
	slack time.Duration
}

// SetSlack lets the kernel delay each poll. Goroutines can then wait twice as long for a CPU that a blocked system call
// holds. Zero restores the default. SetSlack does not block, and has no effect except on Linux with amd64 or arm64.
func SetSlack(slack time.Duration) {
	current.Lock()
	defer current.Unlock()
	if slack != current.slack {
		current.slack = slack
		setTimerSlack(slack)
	}
}
