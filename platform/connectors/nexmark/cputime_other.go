//go:build !linux

package nexmark

import "time"

var start = time.Now()

// threadTime returns wall-clock time on systems without per-thread CPU time.
func threadTime() time.Duration { return time.Since(start) }
