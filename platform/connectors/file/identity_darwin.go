package file

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
)

func identityOf(f *os.File) uint32 {
	var s syscall.Stat_t
	if syscall.Fstat(int(f.Fd()), &s) != nil {
		return 0
	}
	return uint32(digestOf(fmt.Sprint(s.Ino, s.Birthtimespec.Nano())))
}

func statusOf(info fs.FileInfo) (inode uint64, changed time.Time) {
	s := info.Sys().(*syscall.Stat_t)
	return s.Ino, time.Unix(s.Ctimespec.Unix())
}
