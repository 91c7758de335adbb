package blob

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
)

// The errors of a read that must not wait.
var (
	ErrPrefetching = errors.New("the range is being read from the disk")
	ErrNotCached   = errors.New("the range is not on this machine")
)

// RandomReader reads small ranges of one object at less cost than Store.Get. It skips the checksums of caches, so the
// caller must verify the bytes, and repeat a read with Get if they are wrong. It is safe for concurrent use.
type RandomReader interface {
	// Fill fills b from an offset. Unless wait is true, it can return ErrPrefetching or ErrNotCached, without wrapping them.
	Fill(ctx context.Context, b []byte, offset int64, wait bool) error
	Close() error
}

type clusteredKey struct{}

// Clustered marks random reads in a small part of an object that receives many of them. A cache prefers to keep that part.
func Clustered(ctx context.Context) context.Context {
	return context.WithValue(ctx, clusteredKey{}, true)
}

// IsClustered reports whether a context derives from Clustered.
func IsClustered(ctx context.Context) bool { return ctx.Value(clusteredKey{}) != nil }

// RandomOpener is an optional interface for stores that keep objects on this machine.
type RandomOpener interface {
	OpenRandom(name string) RandomReader
}

// OpenRandom opens an object for random reads, which report any error.
func OpenRandom(s Store, name string) RandomReader {
	if o, ok := s.(RandomOpener); ok {
		return o.OpenRandom(name)
	}
	return RangeRequests{s, name}
}

// RangeRequests is a RandomReader that calls Store.Get for each read.
type RangeRequests struct {
	Store Store
	Name  string
}

// Fill implements RandomReader.
func (r RangeRequests) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	if !wait {
		return ErrNotCached
	}
	body, err := r.Store.Get(ctx, r.Name, offset, int64(len(b)))
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.ReadFull(body, b)
	return err
}

// Close implements RandomReader.
func (RangeRequests) Close() error { return nil }

// RandomFile returns a reader that owns a file. It must not be closed during a read.
func RandomFile(f *os.File) RandomReader {
	r := &randomFile{File: f, descriptor: f.Fd()}
	disableReadAhead(r.descriptor)
	return r
}

type randomFile struct {
	*os.File
	descriptor uintptr

	openDirect sync.Once
	direct     *SharedFile // can be nil
	directErr  error
}

func (f *randomFile) Locate(offset, _ int64) (*SharedFile, int64, error) {
	f.openDirect.Do(func() { f.direct, f.directErr = OpenSharedFile(f.Name(), true) })
	if f.directErr != nil {
		return nil, 0, f.directErr
	}
	return f.direct.Retain(), offset, nil
}

func (f *randomFile) Close() error {
	if f.direct != nil {
		f.direct.Release()
		f.direct, f.directErr = nil, os.ErrClosed
	}
	return f.File.Close()
}

func (f *randomFile) Fill(_ context.Context, b []byte, offset int64, wait bool) error {
	if !wait {
		if supported, err := readOrPrefetch(f.descriptor, b, offset); supported {
			return err
		}
	}
	_, err := f.ReadAt(b, offset)
	return err
}
