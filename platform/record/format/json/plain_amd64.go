//go:build !purego

package json

// plainPrefix returns the number of leading bytes that are printable ASCII and need no escape in a JSON string.
func plainPrefix(b []byte) int {
	if len(b) < 16 {
		return plainWords(b)
	}
	return plainBlocks(b)
}

// plainBlocks is plainPrefix for at least 16 bytes. It uses SSE2, which every amd64 CPU supports.
//
//go:noescape
func plainBlocks(b []byte) int
