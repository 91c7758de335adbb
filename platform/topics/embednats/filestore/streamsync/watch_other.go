//go:build !linux

package streamsync

// watch reports no events on this platform, so each round checks all streams.
type watch struct{}

func (*watch) add(*stream) bool { return false }

func (*watch) events(func(*stream)) (written map[*stream]int, overflow bool) { return nil, false }

func (*watch) close() {}
