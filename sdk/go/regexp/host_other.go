//go:build !wasip1

package regexp

// hostFind declines all searches outside of the sandbox, where the standard package is as fast.
var hostFind = func(_, _ string, _ int, _ *[maxOffsets]int32) int { return -1 }
