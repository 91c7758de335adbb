//go:build !purego

package json

const hasPatterns = true

// matchPatterns matches the members of an object from offset at of a padded record, and returns how many have matched.
//
//go:noescape
func matchPatterns(record *byte, at int, patterns []pattern) int
