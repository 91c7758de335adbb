package writethrough

import "golang.org/x/sys/unix"

// CommitsRenamesEarly reports whether a power failure can leave a file empty after an unsynced copy has replaced it. ext4,
// Btrfs and ZFS write the copy's data first.
func CommitsRenamesEarly(dir string) bool {
	var info unix.Statfs_t
	return unix.Statfs(dir, &info) == nil && info.Type == unix.XFS_SUPER_MAGIC
}
