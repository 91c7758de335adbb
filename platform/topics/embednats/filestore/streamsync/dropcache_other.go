//go:build !linux

package streamsync

import (
	"os"

	"golang.org/x/sys/unix"
)

// DropCache does nothing, because other kernels invalidate or keep rewriting the pages of a failed write.
func DropCache(*os.File) error { return nil }

// syncWithoutOpening syncs all file systems, which includes the files that cannot be opened.
func syncWithoutOpening(string) { _ = unix.Sync() }
