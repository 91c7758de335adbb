package powercut

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	ext4Bytes = 4 << 30 // the image is sparse

	// The ioctl EXT4_IOC_SHUTDOWN with the flag EXT4_GOING_FLAGS_NOLOGFLUSH stops all writes to the device without
	// committing the journal. The kernel's own crash tests use it.
	ext4Shutdown   = 0x8004587D
	ext4NoLogFlush = 2
)

// Ext4 is an ext4 file system on a loop device.
type Ext4 struct{ dir, image string }

// MountExt4 creates an empty file system in the file image, and mounts it at dir.
func MountExt4(dir, image string) (*Ext4, error) {
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, ext4Bytes), run("mkfs.ext4", "-q", "-b", "4096", image)); err != nil {
		return nil, err
	}
	d := &Ext4{dir, image}
	return d, d.mount()
}

func (d *Ext4) mount() error { return run("mount", "-o", "loop", d.image, d.dir) }

// Cut implements Disk. The processes are killed first, because they would react to the errors of a file system that is
// shut down. Their unsynced data stays in the page cache, and is discarded with it.
func (d *Ext4) Cut(kill func()) error {
	kill()
	root, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	if err := errors.Join(unix.IoctlSetPointerInt(int(root.Fd()), ext4Shutdown, ext4NoLogFlush), root.Close(), d.Unmount()); err != nil {
		return fmt.Errorf("shut down the file system: %w", err)
	}
	return d.mount()
}

// Unmount implements Disk.
func (d *Ext4) Unmount() error { return unmount(func() error { return syscall.Unmount(d.dir, 0) }) }

func run(command ...string) error {
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", command, err, out)
	}
	return nil
}
