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
