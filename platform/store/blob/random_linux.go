package blob

import (
	"context"
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

func disableReadAhead(file uintptr) { _ = unix.Fadvise(int(file), 0, 0, unix.FADV_RANDOM) }

// readOrPrefetch fills b from the page cache, or starts to load the range. Not every file system supports that.
func readOrPrefetch(file uintptr, b []byte, offset int64) (supported bool, err error) {
	n, err := unix.Preadv2(int(file), [][]byte{b}, offset, unix.RWF_NOWAIT)
	switch {
	case err == nil && n == len(b):
		return true, nil
	case err == nil || errors.Is(err, unix.EAGAIN):
		_ = unix.Fadvise(int(file), offset, int64(len(b)), unix.FADV_WILLNEED) // otherwise, the next read waits longer
		return true, ErrPrefetching
	}
	return false, nil
}

// descriptor avoids os.Open, whose additional system calls cost more than a read.
type descriptor int

func openDescriptor(path string, direct bool) (descriptor, error) {
	flags := unix.O_RDONLY | unix.O_CLOEXEC
	if direct {
		flags |= unix.O_DIRECT
	}
	file, err := unix.Open(path, flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // another user owns the file
		file, err = unix.Open(path, flags, 0)
	}
	if direct && errors.Is(err, unix.EINVAL) {
		err = errors.ErrUnsupported
	}
	return descriptor(file), err
}

func (d descriptor) number() uintptr { return uintptr(d) }
func (d descriptor) close() error    { return unix.Close(int(d)) }

// Fill is like RandomReader.Fill.
func (d descriptor) Fill(_ context.Context, b []byte, offset int64, wait bool) error {
	if !wait {
		if supported, err := readOrPrefetch(uintptr(d), b, offset); supported {
			return err
		}
	}
	n, err := unix.Pread(int(d), b, offset)
	if err == nil && n < len(b) {
		return io.ErrUnexpectedEOF
	}
	return err
}
