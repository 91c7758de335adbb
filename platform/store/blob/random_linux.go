package blob

import (
	"errors"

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
