package connector

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Files is a connector's only access to the server's file system. Its methods behave like the functions of package os
// after authorizing the path. The zero value allows every path.
type Files struct {
	// Authorize resolves a path, or returns a permanent error if access is denied.
	Authorize func(path string) (Location, error)
}

// Location is an authorized path.
type Location struct {
	Path string // absolute, without symbolic links
	// Root is a directory that contains Path. Operations cannot leave it, even if a directory is replaced by a symbolic
	// link after authorization. If empty, operations are not confined.
	Root string
}

// directory is the part of os.Root that Files uses.
type directory interface {
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
	Stat(name string) (fs.FileInfo, error)
	MkdirAll(name string, perm fs.FileMode) error
	Remove(name string) error
	Rename(from, to string) error
	Link(from, to string) error
}

// unconfined implements directory for the whole file system.
type unconfined struct{}

func (unconfined) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}
func (unconfined) Stat(name string) (fs.FileInfo, error)        { return os.Stat(name) }
func (unconfined) MkdirAll(name string, perm fs.FileMode) error { return os.MkdirAll(name, perm) }
func (unconfined) Remove(name string) error                     { return os.Remove(name) }
func (unconfined) Rename(from, to string) error                 { return os.Rename(from, to) }
func (unconfined) Link(from, to string) error                   { return os.Link(from, to) }

func (f Files) locate(path string) (Location, error) {
	if f.Authorize == nil {
		return Location{Path: path}, nil
	}
	return f.Authorize(path)
}

// apply calls do with the location's root directory and its path relative to that directory.
func (l Location) apply(do func(dir directory, name string) error) error {
	if l.Root == "" {
		return do(unconfined{}, l.Path)
	}
	name, err := filepath.Rel(l.Root, l.Path)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(l.Root)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	err = do(root, name)
	if failed := (*fs.PathError)(nil); errors.As(err, &failed) {
		failed.Path = l.Path
	}
	return err
}

func (f Files) apply(path string, do func(dir directory, name string) error) error {
	at, err := f.locate(path)
	if err != nil {
		return err
	}
	return at.apply(do)
}

// Resolve authorizes a path and returns it without symbolic links. Use it only for libraries that open files themselves.
func (f Files) Resolve(path string) (string, error) {
	at, err := f.locate(path)
	return at.Path, err
}

// Check returns an error if access to a path is denied.
func (f Files) Check(path string) error {
	_, err := f.locate(path)
	return err
}

// Open opens a file or directory for reading.
func (f Files) Open(path string) (*os.File, error) { return f.OpenFile(path, os.O_RDONLY, 0) }

// OpenFile opens a file with the given flags.
func (f Files) OpenFile(path string, flag int, perm fs.FileMode) (file *os.File, err error) {
	err = f.apply(path, func(dir directory, name string) (err error) {
		file, err = dir.OpenFile(name, flag, perm)
		return err
	})
	return file, err
}

// TempSuffixLength is the number of random characters that CreateTemp appends.
const TempSuffixLength = 10

// CreateTemp creates a file whose name is prefix followed by random characters, and returns it with its path.
func (f Files) CreateTemp(dir, prefix string) (*os.File, string, error) {
	path := filepath.Join(dir, prefix+rand.Text()[:TempSuffixLength])
	file, err := f.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return file, path, err
}

// Stat describes a file.
func (f Files) Stat(path string) (info fs.FileInfo, err error) {
	err = f.apply(path, func(dir directory, name string) (err error) {
		info, err = dir.Stat(name)
		return err
	})
	return info, err
}

// ReadDir returns the entries of a directory, sorted by name.
func (f Files) ReadDir(path string) ([]fs.DirEntry, error) {
	if info, err := f.Stat(path); err != nil {
		return nil, err
	} else if !info.IsDir() { // opening a named pipe would block
		return nil, &fs.PathError{Op: "readdir", Path: path, Err: syscall.ENOTDIR}
	}
	d, err := f.Open(path)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	entries, err := d.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

// MkdirAll durably creates a directory and its missing parents.
func (f Files) MkdirAll(path string) error {
	at, err := f.locate(path)
	if err != nil {
		return err
	}
	if at.Root != "" {
		if err := os.MkdirAll(at.Root, 0o777); err != nil {
			return err
		}
	}
	if err := at.apply(func(dir directory, name string) error { return dir.MkdirAll(name, 0o777) }); err != nil {
		return err
	}
	return f.SyncParents(path) // also if they existed: whoever created them may not have synced them yet
}

// SyncParents flushes the directory entries that lead to a path. It skips directories that cannot be read or synced,
// which are not ones that Weir has created.
func (f Files) SyncParents(path string) error {
	at, err := f.locate(path)
	if err == nil {
		path, err = filepath.Abs(at.Path)
	}
	for ; err == nil && filepath.Dir(path) != path; path = filepath.Dir(path) {
		err = Files{}.SyncDir(filepath.Dir(path))
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EROFS) {
			err = nil
		}
	}
	return err
}

// Remove deletes a file.
func (f Files) Remove(path string) error { return f.apply(path, directory.Remove) }

// Rename renames a file within its directory, replacing an existing file.
func (f Files) Rename(from, to string) error { return f.pair(from, to, directory.Rename) }

// Link gives a file a second name in its directory. It fails if that name exists.
func (f Files) Link(from, to string) error { return f.pair(from, to, directory.Link) }

func (f Files) pair(from, to string, do func(dir directory, from, to string) error) error {
	source, err := f.locate(from)
	if err != nil {
		return err
	}
	target, err := f.locate(to)
	if err != nil {
		return err
	}
	if filepath.Dir(source.Path) != filepath.Dir(target.Path) {
		return fmt.Errorf("%w: %s and %s are in different directories", ErrPermanent, from, to)
	}
	return source.apply(func(dir directory, name string) error {
		if source.Root == "" {
			return do(dir, name, target.Path)
		}
		return do(dir, name, filepath.Join(filepath.Dir(name), filepath.Base(target.Path)))
	})
}

// SyncDir flushes a directory's entries to disk.
func (f Files) SyncDir(path string) error {
	d, err := f.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
