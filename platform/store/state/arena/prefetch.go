//go:build amd64 || arm64

package arena

// prefetch starts loading n bytes, and at least one, into the CPU cache. Unlike a read, it does not wait for them, and
// the range does not have to be valid.
//
//go:noescape
func prefetch(p *byte, n int)
