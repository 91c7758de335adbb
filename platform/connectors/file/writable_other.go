//go:build !unix

package file

// writable returns nil, because this platform cannot check access without writing.
func writable(string) error { return nil }
