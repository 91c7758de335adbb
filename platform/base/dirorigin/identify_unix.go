//go:build unix

package dirorigin

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// identify returns the zero value for a file that cannot be read.
func identify(name string) fingerprint {
	var s unix.Stat_t
	if unix.Stat(name, &s) != nil {
		return fingerprint{}
	}
	return fingerprint{Inode: s.Ino, Changed: s.Ctim.Nano()}
}

// markInUse locks a file until it is closed. On a file system without locks, the other evidence must suffice.
func markInUse(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) }

func inUse(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK)
}
