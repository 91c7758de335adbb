// Package scratch creates temporary files in the cache directory, which an operator can delete while a process runs.
package scratch

import (
	"errors"
	"io/fs"
	"os"
)

// CreateFile is like os.CreateTemp, but creates dir if it is missing.
func CreateFile(dir, pattern string) (*os.File, error) { return create(os.CreateTemp, dir, pattern) }

// CreateDir is like os.MkdirTemp, but creates dir if it is missing.
func CreateDir(dir, pattern string) (string, error) { return create(os.MkdirTemp, dir, pattern) }

// CreateUnlinked creates a file without a name. Closing it frees its space, and so does a crash.
func CreateUnlinked(dir string) (*os.File, error) {
	f, err := CreateFile(dir, "weir-spill-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// maxRetries allows for a deletion that is still in progress.
const maxRetries = 3

func create[T any](temp func(dir, pattern string) (T, error), dir, pattern string) (T, error) {
	created, err := temp(dir, pattern)
	for i := 0; i < maxRetries && dir != "" && errors.Is(err, fs.ErrNotExist); i++ {
		if err = os.MkdirAll(dir, 0o700); err == nil {
			created, err = temp(dir, pattern)
		}
	}
	return created, err
}
