package wal

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// fileName matches a sequence number and a random string. Other files in the directory are left alone.
var fileName = lazyregexp.New(`^[0-9a-f]{16}-[A-Z2-7]{26,}$`)

// file is one file of the log.
type file struct {
	path     string
	sequence uint64
	size     atomic.Int64 // the end of the last record

	objects map[string]struct{} // the names of its live objects; guarded by Log.mu
	age     int                 // in rounds of maintenance; guarded by Log.mu

	out *os.File // nil for a file that another process wrote

	writing sync.Mutex // guards the next two fields
	pending []byte     // the records that are not written yet
	failure error      // permanent, because a second sync can succeed without writing anything

	mu      sync.Mutex // guards the fields below
	synced  int64
	syncing chan struct{} // closed after the sync that is in progress; nil if there is none
}

func (f *file) name() string { return filepath.Base(f.path) }

func createFile(dir string, sequence uint64) (*file, error) {
	path := filepath.Join(dir, fmt.Sprintf("%016x-%s", sequence, rand.Text()))
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := durable.SyncDir(dir); err != nil {
		return nil, errors.Join(err, out.Close(), os.Remove(path))
	}
	return &file{path: path, sequence: sequence, objects: map[string]struct{}{}, out: out}, nil
}

// buffer adds a record, and returns its size.
func (f *file) buffer(r record) (int, error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.failure != nil {
		return 0, f.failure
	}
	before := len(f.pending)
	f.pending = r.encode(f.pending, f.name())
	return len(f.pending) - before, nil
}

// flush writes the buffered records with one system call.
func (f *file) flush() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.failure == nil && len(f.pending) > 0 {
		_, f.failure = f.out.Write(f.pending)
		f.pending = f.pending[:0]
	}
	return f.failure
}

// verify fails if the file has been deleted, because writes to it still succeed.
func (f *file) verify() error {
	_, err := os.Stat(f.path)
	return err
}

// syncTo makes the file durable up to an offset. The callers that wait during one sync share the next.
func (f *file) syncTo(end int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.synced < end && f.syncing != nil {
		done := f.syncing
		f.mu.Unlock()
		<-done
		f.mu.Lock()
	}
	if f.synced >= end {
		return nil
	}
	f.syncing = make(chan struct{})
	f.mu.Unlock()
	size, err := f.sync()
	f.mu.Lock()
	close(f.syncing)
	if f.syncing = nil; err == nil {
		f.synced = size
	}
	return err
}

// sync returns the size that it has made durable.
func (f *file) sync() (size int64, err error) {
	runtime.Gosched() // appends that are ready to run share this sync
	size = f.size.Load()
	if err = f.flush(); err == nil {
		err = f.out.Sync()
	}
	if err == nil {
		err = f.verify()
	}
	f.writing.Lock()
	defer f.writing.Unlock()
	f.failure = cmp.Or(f.failure, err)
	return size, err
}

// close ends the file. The calls of Append that wait for its sync report a failure.
func (f *file) close() {
	_ = f.syncTo(f.size.Load())
	_ = f.out.Close()
	f.writing.Lock()
	defer f.writing.Unlock()
	f.pending = nil
}

// adopt syncs a file of the previous writer, which may have been killed before it could do so.
func (f *file) adopt() error {
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	f.synced = f.size.Load()
	return errors.Join(in.Sync(), in.Close())
}

// read returns up to length bytes from an offset.
func (f *file) read(offset, length int64) ([]byte, error) {
	in, err := os.OpenFile(f.path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag saves four calls of fcntl
	if err != nil {
		return nil, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return nil, err
	}
	b := make([]byte, max(min(length, info.Size()-offset), 0))
	if _, err := io.ReadFull(io.NewSectionReader(in, offset, length), b); err != nil {
		return nil, fmt.Errorf("read %s: %w", f.path, err)
	}
	return b, nil
}
