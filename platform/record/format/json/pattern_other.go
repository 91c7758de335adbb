//go:build !amd64 || purego

package json

// Without vector instructions, patterns are no faster than the general code.
const hasPatterns = false

func matchPatterns(*byte, int, []pattern) int { return 0 }

func matchColumn(*byte, *pattern, []int, *int64, byte) int { return 0 }
