// Package fileblob keeps objects as files in a folder:
//
//	<dir>/<name>                 an object
//	<dir>/.tmp/<random>/<random> an object on its way, under its process's lock
//	<dir>/.wal/                  short-lived objects; see package wal
//
// An object is written aside and linked into place, so it is whole or absent.
// What a dead process left under way is removed when the folder is next opened;
// a living one's is known by the lock that it holds. It must not know what the
// bytes mean.
package fileblob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/wal"
)

// Store is a blob.Store in a directory. An object is durable when Put returns.
type Store struct {
	root  string
	aside string // this process's folder of objects under way
	lock  *os.File
	next  atomic.Uint64
	wal   *wal.Log

	// Tests replace these functions.
	write   func(name string, r io.Reader, direct bool) (int64, error)
	link    func(from, to string) error
	syncDir func(dir string) error
}

var _ blob.Store = (*Store)(nil)

// Open opens a folder, makes it if it is absent, and removes what dead
// processes left under way.
func Open(dir string) (*Store, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("cannot open blob directory %s: %w", dir, err)
	}
	if err := errors.Join(durable.MkdirAll(root, 0o700), os.MkdirAll(filepath.Join(root, asideFolder), 0o700)); err != nil {
		return nil, describe("open blob directory", dir, root, err)
	}
	aside, lock, err := takeAside(root)
	if err != nil {
		return nil, describe("open blob directory", dir, root, err)
	}
	return &Store{root: root, aside: aside, lock: lock, wal: wal.New(filepath.Join(root, walDir)), write: writeFile, link: os.Link, syncDir: durable.SyncDir}, nil
}

// Put writes an object.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	if err := blob.CheckName(name); err != nil {
		return blob.Info{}, err
	}
	if err := ctx.Err(); err != nil {
		return blob.Info{}, fmt.Errorf("put object %s: %w", name, err)
	}
	if blob.IsShortLived(ctx) {
		return s.putShortLived(ctx, name, r)
	}
	return s.putFile(ctx, name, r)
}

// putFile writes a temporary file and links it into place. Unlike a rename, a link cannot replace an object.
func (s *Store) putFile(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	temp := filepath.Join(s.aside, strconv.FormatUint(s.next.Add(1), 36))
	defer func() { _ = os.Remove(temp) }() // gone already if all went well; else the next open takes it
	size, err := s.write(temp, &contextReader{ctx: ctx, r: r}, blob.IsRarelyRead(ctx))
	if err != nil {
		return blob.Info{}, describe("put object", name, s.root, err)
	}
	if err := failpoint.Hit(failpoint.BlobAside); err != nil {
		return blob.Info{}, describe("put object", name, s.root, err)
	}
	if err := s.place(temp, s.path(name)); err != nil {
		return blob.Info{}, describe("put object", name, s.root, err)
	}
	return blob.Info{Name: name, SizeBytes: size}, nil
}

// copyBuffers are what objects pass through on their way to a file: most are far smaller.
var copyBuffers = sync.Pool{New: func() any { return new([copyBytes]byte) }}

const copyBytes = 256 << 10

func writeFile(name string, r io.Reader, direct bool) (size int64, err error) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	if direct {
		size, err = copyDirect(f, r)
	} else {
		buffer := copyBuffers.Get().(*[copyBytes]byte)
		size, err = io.CopyBuffer(struct{ io.Writer }{f}, r, buffer[:]) // the file itself would take memory of its own
		copyBuffers.Put(buffer)
	}
	if err == nil {
		err = f.Sync()
	}
	return size, errors.Join(err, f.Close())
}

func (s *Store) getFile(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := blob.CheckName(name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("get object %s: %w", name, err)
	}
	f, err := os.Open(s.path(name))
	if err != nil {
		return nil, describe("get object", name, s.root, err)
	}
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = fs.ErrNotExist
	}
	var r io.Reader
	if err == nil {
		r, err = section(ctx, f, info.Size(), offset, length)
	}
	if err != nil {
		return nil, errors.Join(describe("get object", name, s.root, err), f.Close())
	}
	return &rangeReader{Reader: r, f: f}, nil
}

// OpenRandom implements blob.RandomOpener.
func (s *Store) OpenRandom(name string) blob.RandomReader {
	if blob.CheckName(name) == nil {
		if f, err := os.Open(s.path(name)); err == nil {
			return blob.RandomFile(f)
		}
	}
	return blob.RangeRequests{Store: s, Name: name}
}

// section returns a range of an object of the given size.
func section(ctx context.Context, object io.ReaderAt, size, offset, length int64) (io.Reader, error) {
	if offset > size {
		return nil, fmt.Errorf("offset %d exceeds the object's size of %d bytes", offset, size)
	}
	if length < 0 {
		length = size - offset
	}
	return contextReader{ctx: ctx, r: io.NewSectionReader(object, offset, length)}, nil
}

func (s *Store) statFile(ctx context.Context, name string) (blob.Info, error) {
	if err := blob.CheckName(name); err != nil {
		return blob.Info{}, err
	}
	info, err := os.Stat(s.path(name))
	if err == nil && info.IsDir() {
		err = fs.ErrNotExist
	}
	if err != nil {
		return blob.Info{}, describe("stat object", name, s.root, err)
	}
	return blob.Info{Name: name, SizeBytes: info.Size()}, ctx.Err()
}

// Delete removes an object and the folders that it leaves empty.
func (s *Store) Delete(ctx context.Context, name string) error {
	if err := blob.CheckName(name); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("delete object %s: %w", name, err)
	}
	s.wal.Delete(name) // first, because the object can be moved to its file until then
	path := s.path(name)
	if info, err := os.Lstat(path); absent(err) || err == nil && info.IsDir() {
		return nil
	}
	if err := os.Remove(path); err != nil {
		if absent(err) {
			return nil
		}
		return describe("delete object", name, s.root, err)
	}
	s.removeEmpty(filepath.Dir(path))
	return nil
}

// Close gives up the process's folder of objects under way.
func (s *Store) Close() error {
	return errors.Join(s.wal.Close(), os.RemoveAll(s.aside), s.lock.Close(), os.RemoveAll(s.aside+lockSuffix))
}

func (s *Store) path(name string) string { return filepath.Join(s.root, filepath.FromSlash(name)) }

type contextReader struct {
	ctx context.Context //nolint:containedctx // a reader has no other way to hear of its end
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}

type rangeReader struct {
	io.Reader
	f *os.File
}

func (r *rangeReader) Close() error { return r.f.Close() }
