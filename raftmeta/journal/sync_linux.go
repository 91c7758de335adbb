package journal

import (
	"errors"
	"os"
	"syscall"
)

// syncData is like Sync, but does not write the modification time.
func syncData(f *os.File) error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); !errors.Is(err, syscall.EINTR) {
			return os.NewSyscallError("fdatasync "+f.Name(), err)
		}
	}
}

// preallocate extends a file with zeros. If the file system cannot, the writes allocate their own space.
func preallocate(f *os.File, offset, length int64) {
	_ = syscall.Fallocate(int(f.Fd()), 0, offset, length)
}
