package fileblob

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// maxPlaceAttempts limits how often place creates a directory again that a concurrent Delete has removed.
const maxPlaceAttempts = 100

// place gives a synced file its final name, and makes that name durable.
func (s *Store) place(temp, final string) error {
	err := s.name(temp, final)
	if errors.Is(err, fs.ErrExist) {
		// The caller may reuse the existing object, whose writer may have been killed before it synced the path.
		if failure := s.syncPath(final); failure != nil && !absent(failure) {
			return failure
		}
	}
	if err != nil {
		return err
	}
	if err := s.syncPath(final); err != nil && !absent(err) {
		// A second sync can succeed without writing anything, so a retry has to create the entry again.
		return errors.Join(err, os.Remove(final))
	}
	return nil
}

// name creates the directory of final and gives temp that name, unless the name exists.
func (s *Store) name(temp, final string) error {
	dir := filepath.Dir(final)
	for range maxPlaceAttempts {
		if _, err := os.Stat(s.root); err != nil {
			return err // for example, an unmounted volume; MkdirAll would create an empty store in its place
		}
		err := os.MkdirAll(dir, 0o700)
		if errors.Is(err, fs.ErrExist) {
			continue // the directory was created and removed concurrently
		}
		if err == nil {
			err = s.link(temp, final)
		}
		switch {
		case errors.Is(err, syscall.ENOTDIR):
			return fmt.Errorf("a component of the parent path is an object, not a directory: %w", fs.ErrExist)
		case errors.Is(err, syscall.EPERM), errors.Is(err, errors.ErrUnsupported):
			err = s.renameNew(temp, final)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fmt.Errorf("directory %s was removed %d times while an object was being written to it", dir, maxPlaceAttempts)
}

// renameNew replaces the hard link on file systems that have none, such as SMB shares. A rename would overwrite an
// existing object, so the check and the rename are done under a lock.
func (s *Store) renameNew(temp, final string) error {
	gate, err := lockGate(s.root)
	if err != nil {
		return err
	}
	defer gate.Close()
	if _, err := os.Lstat(final); err == nil {
		return fs.ErrExist
	}
	return os.Rename(temp, final)
}

// syncPath syncs every directory from the one that contains the file up to the root. Any of them may be new, because
// other goroutines and processes create and remove directories too.
func (s *Store) syncPath(file string) error {
	for dir := file; dir != s.root; {
		dir = filepath.Dir(dir)
		if err := s.syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
