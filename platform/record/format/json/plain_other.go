//go:build !amd64 || purego

package json

// plainPrefix returns the number of leading bytes that are printable ASCII and need no escape in a JSON string.
func plainPrefix(b []byte) int { return plainWords(b) }
