package streamsync

import (
	"time"

	"golang.org/x/sys/unix"
)

// Limits of the blocks that stay open between rounds.
const (
	maxOpenBlocks = 4096
	// descriptorsPerOpenBlock leaves most of the process's file descriptors to JetStream and to connections.
	descriptorsPerOpenBlock = 16
	// reopenAfter is the interval at which all blocks are closed, so that idle streams make room for others.
	reopenAfter = 30 * time.Second
)

// openBlocks keeps the newest blocks of watched streams open, because opening one costs more than reading its new messages.
// JetStream can replace or delete a block, so any change to a stream's directories must lead to close.
type openBlocks struct {
	descriptors map[*stream]int
	limit       int
	expires     time.Time
}

func newOpenBlocks() openBlocks {
	var files unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &files) // after a failure, no block stays open
	return openBlocks{descriptors: map[*stream]int{}, limit: int(min(files.Cur/descriptorsPerOpenBlock, maxOpenBlocks))}
}

// open returns the descriptor of a stream's newest block. The caller must call release.
func (o *openBlocks) open(one *stream) (int, error) {
	if fd, ok := o.descriptors[one]; ok {
		return fd, nil
	}
	fd, err := unix.Open(one.newest, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		o.descriptors[one] = fd
	}
	return fd, err
}

func (o *openBlocks) release(one *stream, watched bool) {
	if !watched || len(o.descriptors) > o.limit {
		o.close(one)
	}
}

func (o *openBlocks) close(one *stream) {
	if fd, ok := o.descriptors[one]; ok {
		_ = unix.Close(fd) // nothing was written to it
		delete(o.descriptors, one)
	}
}

// expire is called in each round.
func (o *openBlocks) expire(now time.Time) {
	if now.After(o.expires) {
		o.closeAll()
		o.expires = now.Add(reopenAfter)
	}
}

func (o *openBlocks) closeAll() {
	for one := range o.descriptors {
		o.close(one)
	}
}
