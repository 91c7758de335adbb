package fileblob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"sync"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/wal"
)

const walDir = ".wal"

// AcquireWAL makes the store write short-lived objects to its write-ahead log. The caller maintains the log, and the store
// closes it.
func (s *Store) AcquireWAL() (*wal.Log, error) {
	err := s.wal.Acquire(func(name string, data []byte) error {
		_, err := s.Put(context.Background(), name, bytes.NewReader(data))
		if errors.Is(err, blob.ErrExists) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot open the write-ahead log of %s: %w", s.root, err)
	}
	return s.wal, nil
}

var logBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// putShortLived appends an object to the log, or writes a file if that fails.
func (s *Store) putShortLived(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	head := logBuffers.Get().(*bytes.Buffer)
	defer logBuffers.Put(head)
	head.Reset()
	if sized, ok := r.(interface{ Len() int }); ok {
		head.Grow(min(sized.Len(), wal.MaxObjectBytes) + bytes.MinRead)
	}
	size, err := head.ReadFrom(io.LimitReader(r, wal.MaxObjectBytes+1))
	if err != nil {
		return blob.Info{}, describe("put object", name, s.root, err)
	}
	if _, err := os.Lstat(s.path(name)); errors.Is(err, fs.ErrNotExist) {
		switch err := s.wal.Append(name, head.Bytes()); {
		case err == nil:
			return blob.Info{Name: name, SizeBytes: size}, nil
		case errors.Is(err, fs.ErrExist):
			return blob.Info{}, describe("put object", name, s.root, err)
		}
	}
	return s.putFile(ctx, name, io.MultiReader(head, r))
}

// lookUp reads an object from its file or from the log. It tries the file again last, because the object may have been
// moved in between.
func lookUp[T any](s *Store, name string, fromFile func() (T, error), fromLog func([]byte) (T, error)) (T, error) {
	result, err := fromFile()
	if !errors.Is(err, blob.ErrNotFound) {
		return result, err
	}
	switch data, err := s.wal.Read(name); {
	case err == nil:
		return fromLog(data)
	case absent(err):
		return fromFile()
	default:
		return result, describe("read object", name, s.root, err)
	}
}

// Get opens a range of an object.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return lookUp(s, name, func() (io.ReadCloser, error) { return s.getFile(ctx, name, offset, length) }, func(data []byte) (io.ReadCloser, error) {
		r, err := section(ctx, bytes.NewReader(data), int64(len(data)), offset, length)
		if err != nil {
			return nil, describe("get object", name, s.root, err)
		}
		return io.NopCloser(r), nil
	})
}

// Stat describes an object.
func (s *Store) Stat(ctx context.Context, name string) (blob.Info, error) {
	return lookUp(s, name, func() (blob.Info, error) { return s.statFile(ctx, name) }, func(data []byte) (blob.Info, error) {
		return blob.Info{Name: name, SizeBytes: int64(len(data))}, ctx.Err()
	})
}

// List merges the objects in the log with the files. It lists the log first, so that it finds objects that are being moved.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		logged, err := s.wal.List(prefix)
		if err != nil {
			yield(blob.Info{}, describe("list objects under", prefix, s.root, err))
			return
		}
		for info, err := range s.listFiles(ctx, prefix) {
			for ; len(logged) > 0 && logged[0].Name <= info.Name; logged = logged[1:] {
				if logged[0].Name != info.Name && !yield(logged[0], nil) {
					return
				}
			}
			if !yield(info, err) || err != nil {
				return
			}
		}
		for _, info := range logged {
			if !yield(info, nil) {
				return
			}
		}
	}
}
