//go:build !linux

package nexmark

import "time"

var start = time.Now()

// threadTime is that of the clock, where threads have none of their own.
func threadTime() time.Duration { return time.Since(start) }
