//go:build unix

package server

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAForkedChildDoesNotKeepTheDataDirectoryLocked(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		f, err := lockFile(name)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Close(inherited) })
		if err := unlockFile(f); err != nil {
			t.Fatal(err)
		}
	}
}
