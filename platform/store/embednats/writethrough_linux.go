package embednats

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// syncAttribute is FS_SYNC_FL, which chattr calls S. The owner of a file can set it without privileges.
const syncAttribute = 0x8

// setWriteThrough makes the past and future writes to a file durable, including those through open descriptors.
func setWriteThrough(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	attributes, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		return fmt.Errorf("read the attributes of %s: %w", path, err)
	}
	if attributes&syncAttribute != 0 {
		return nil
	}
	if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(attributes|syncAttribute)); err != nil {
		return fmt.Errorf("set the attributes of %s: %w", path, err)
	}
	return f.Sync()
}
