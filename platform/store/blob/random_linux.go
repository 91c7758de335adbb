package blob

import (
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

// FillFromPath is RandomReader.Fill for a file that is not kept open. It avoids os.Open, whose additional system calls cost
// more than the read.
func FillFromPath(path string, b []byte, offset int64, wait bool) error {
	file, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(file) }() // it was only read
	if !wait {
		if supported, err := readOrPrefetch(uintptr(file), b, offset); supported {
			return err
		}
	}
	n, err := unix.Pread(file, b, offset)
	if err == nil && n < len(b) {
		return io.ErrUnexpectedEOF
	}
	return err
}
