//go:build !linux

package blob

import (
	"context"
	"errors"
	"os"
)

func disableReadAhead(uintptr) {}

func readOrPrefetch(uintptr, []byte, int64) (supported bool, err error) { return false, nil }

type descriptor struct{ file *os.File }

func openDescriptor(path string, direct bool) (descriptor, error) {
	if direct {
		return descriptor{}, errors.ErrUnsupported
	}
	f, err := os.Open(path)
	return descriptor{f}, err
}

func (d descriptor) number() uintptr { return d.file.Fd() }
func (d descriptor) close() error    { return d.file.Close() }

// Fill is like RandomReader.Fill.
func (d descriptor) Fill(_ context.Context, b []byte, offset int64, _ bool) error {
	_, err := d.file.ReadAt(b, offset)
	return err
}
