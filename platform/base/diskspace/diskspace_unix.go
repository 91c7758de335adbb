//go:build unix

package diskspace

import (
	"os"

	"golang.org/x/sys/unix"
)

// Of returns the total and the free size of a directory's disk, or 0 if they are unknown.
func Of(dir string) (total, free int64) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return 0, 0 // the code that uses the directory reports the error
	}
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0
	}
	return int64(st.Blocks * uint64(st.Bsize)), int64(uint64(st.Bavail) * uint64(st.Bsize)) //nolint:unconvert // other systems have other types
}
