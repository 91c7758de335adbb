package fileblob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/weirstream/weir/platform/store/blob"
)

const (
	asideFolder = ".tmp"
	lockSuffix  = ".lock"
	gateFile    = "gate"
)

// takeAside makes this process's folder of objects under way, and removes
// those whose lock nobody holds any more. One process at a time does so:
// another that is between making its folder and locking it would look dead.
func takeAside(root string) (aside string, lock *os.File, err error) {
	parent := filepath.Join(root, asideFolder)
	gate, err := lockGate(root)
	if err != nil {
		return "", nil, err
	}
	defer gate.Close()
	if err := clearAside(parent); err != nil {
		return "", nil, err
	}
	if aside, err = os.MkdirTemp(parent, "p"); err != nil {
		return "", nil, err
	}
	if lock, err = os.OpenFile(aside+lockSuffix, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return "", nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return "", nil, errors.Join(err, lock.Close())
	}
	return aside, lock, nil
}

// lockGate excludes all other users of the store's gate until the returned file is closed.
func lockGate(root string) (*os.File, error) {
	gate, err := os.OpenFile(filepath.Join(root, asideFolder, gateFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(gate.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, gate.Close())
	}
	return gate, nil
}

func clearAside(parent string) error {
	entries, err := os.ReadDir(parent)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		aside := filepath.Join(parent, e.Name())
		lock, err := os.OpenFile(aside+lockSuffix, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			err = errors.Join(os.RemoveAll(aside), os.Remove(lock.Name()))
		}
		if err = errors.Join(err, lock.Close()); err != nil {
			return err
		}
	}
	return nil
}

// removeEmpty removes a folder and its parents as long as they are empty.
func (s *Store) removeEmpty(folder string) {
	for folder != s.root && syscall.Rmdir(folder) == nil {
		folder = filepath.Dir(folder)
	}
}

// listFiles walks the folders that can hold names under the prefix.
func (s *Store) listFiles(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		folder := ""
		if i := strings.LastIndexByte(prefix, '/'); i >= 0 {
			folder = prefix[:i+1]
			if err := blob.CheckName(prefix[:i]); err != nil {
				yield(blob.Info{}, err)
				return
			}
		}
		s.walk(ctx, folder, prefix, yield)
	}
}

func (s *Store) walk(ctx context.Context, folder, prefix string, yield func(blob.Info, error) bool) bool {
	entries, err := os.ReadDir(s.path(folder))
	if err == nil {
		err = ctx.Err()
	}
	if absent(err) {
		return true
	}
	if err != nil {
		return yield(blob.Info{}, describe("list objects under", prefix, s.root, err))
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		name := folder + e.Name()
		if e.IsDir() {
			name += "/" // so that folders sort as the names within them do
		}
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			if (strings.HasPrefix(name, prefix) || strings.HasPrefix(prefix, name)) && !s.walk(ctx, name, prefix, yield) {
				return false
			}
			continue
		}
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		info, err := os.Stat(s.path(name))
		if absent(err) {
			continue // deleted since
		}
		if err != nil {
			return yield(blob.Info{}, describe("list object", name, s.root, err))
		}
		if !yield(blob.Info{Name: name, SizeBytes: info.Size()}, nil) {
			return false
		}
	}
	return true
}

func absent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// describe turns what the operating system says into this contract's errors.
func describe(verb, name, root string, err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%s %s: %w (%w): free up space on the disk that holds %s, or raise its quota", verb, name, blob.ErrFull, err, root)
	case absent(err):
		return fmt.Errorf("%s %s: %w in %s", verb, name, blob.ErrNotFound, root)
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s %s: %w in %s", verb, name, blob.ErrExists, root)
	}
	return fmt.Errorf("%s %s: %w", verb, name, err)
}
