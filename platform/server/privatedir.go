package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// otherUsers are the permission bits of a file's group and of everyone else.
const otherUsers = 0o077

// makeDirectoriesPrivate closes the data directory and the object directory to other users. It also closes Weir's
// subdirectories, because the data directory can be shared, like /tmp, or belong to root, like a mounted volume.
func (n *node) makeDirectoriesPrivate() {
	_ = makePrivate(n.options.DataDir) // its subdirectories are enough
	dirs := []string{n.options.blobDir()}
	for _, name := range []string{"cache", "nats", raftFolder} {
		dirs = append(dirs, filepath.Join(n.options.DataDir, name))
	}
	for _, dir := range dirs {
		if err := makePrivate(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			n.options.Log.Warn("cannot restrict a directory to the server's user; run chmod 700 on it", "error", err)
		}
	}
}

// makePrivate leaves a directory unchanged if its sticky bit shows that users share it.
func makePrivate(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&otherUsers == 0 || info.Mode()&fs.ModeSticky != 0 {
		return err
	}
	return os.Chmod(dir, info.Mode()&^otherUsers)
}

// ownsFile reports whether a file belongs to the user of this process.
func ownsFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}
