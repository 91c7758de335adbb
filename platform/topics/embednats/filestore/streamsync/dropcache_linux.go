package streamsync

import (
	"os"

	"golang.org/x/sys/unix"
)

// DropCache removes the clean pages of a file from the page cache.
func DropCache(f *os.File) error { return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// syncWithoutOpening syncs the file system of a directory, which includes the files that cannot be opened.
func syncWithoutOpening(dir string) {
	if f, err := os.Open(dir); err == nil {
		_ = unix.Syncfs(int(f.Fd())) // the error can concern any file, and the syncs of other streams report theirs
		_ = f.Close()
	}
}
