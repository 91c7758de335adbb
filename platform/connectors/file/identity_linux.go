package file

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// identityOf returns a hash that survives a rename, or 0. It includes the creation time, because inode numbers are reused.
func identityOf(f *os.File) uint32 {
	const fields = unix.STATX_INO | unix.STATX_BTIME
	var s unix.Statx_t
	if unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, fields, &s) != nil || s.Mask&fields != fields {
		return 0
	}
	return uint32(digestOf(fmt.Sprint(s.Ino, s.Btime.Sec, s.Btime.Nsec)))
}

// statusOf returns the inode number and the change time, which programs cannot set.
func statusOf(info fs.FileInfo) (inode uint64, changed time.Time) {
	s := info.Sys().(*syscall.Stat_t)
	return s.Ino, time.Unix(s.Ctim.Unix())
}
