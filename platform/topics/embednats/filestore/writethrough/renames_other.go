//go:build !linux

package writethrough

// CommitsRenamesEarly reports false, because only XFS on Linux is known to do that.
func CommitsRenamesEarly(string) bool { return false }
