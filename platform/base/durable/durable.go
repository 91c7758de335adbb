// Package durable creates files and directories that survive a power failure. A file is durable only if its contents,
// its directory entry and the entries of all its parent directories are synced.
package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// SyncDir makes the entries of a directory durable. Some network file systems cannot sync a directory, because they
// change directories synchronously; that is not an error.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = d.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return errors.Join(err, d.Close())
}

// MkdirAll is like os.MkdirAll, and makes every directory that it creates durable. It also syncs the entry of a
// directory that exists, because the process that created it may have been killed before it could do so.
func MkdirAll(dir string, perm fs.FileMode) error {
	dir = filepath.Clean(dir)
	parent := filepath.Dir(dir)
	if _, err := os.Stat(parent); errors.Is(err, fs.ErrNotExist) && parent != dir {
		if err := MkdirAll(parent, perm); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(dir, perm); err != nil {
		return err
	}
	return syncEntry(dir)
}

// syncEntry syncs the directory that contains path, unless the process is not allowed to read that directory.
func syncEntry(path string) error {
	if err := SyncDir(filepath.Dir(path)); !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) {
		return err
	}
	return nil
}

// Create writes a new file durably, or removes what it has written. If the file exists, the error is fs.ErrExist.
func Create(name string, content io.Reader, perm fs.FileMode) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = syncEntry(name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// Replace writes a file durably and atomically. Calls for the same name must not run concurrently.
func Replace(name string, content io.Reader, perm fs.FileMode) error {
	draft := name + ".new"
	if err := os.Remove(draft); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := Create(draft, content, perm); err != nil {
		return err
	}
	if err := os.Rename(draft, name); err != nil {
		return err
	}
	return syncEntry(name)
}
