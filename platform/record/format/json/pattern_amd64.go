//go:build !purego

package json

import "golang.org/x/sys/cpu"

var hasPatterns = cpu.X86.HasAVX2

// matchPatterns matches the members of an object from offset at of a padded record, and returns how many have matched.
//
//go:noescape
func matchPatterns(record *byte, at int, patterns []pattern) int

// matchColumn matches one member and a delimiter at each offset of next, and returns how many have matched. It advances those
// offsets, and stores the values in an array of the same length.
//
//go:noescape
func matchColumn(text *byte, p *pattern, next []int, values *int64, delimiter byte) int
