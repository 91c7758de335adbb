package wal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/weirstream/weir/platform/base/durable"
)

// fileName matches a sequence number and a random string. Other files in the directory are left alone.
var fileName = regexp.MustCompile(`^[0-9a-f]{16}-[A-Z2-7]{26,}$`)

// file is one file of the log.
type file struct {
	path     string
	sequence uint64
	size     atomic.Int64 // the end of the last record

	objects map[string]struct{} // the names of its live objects; guarded by Log.mu
	age     int                 // in rounds of maintenance; guarded by Log.mu

	syncing sync.Mutex // guards the fields below
	out     *os.File   // nil for a file that another process wrote
	synced  int64
	failure error // permanent, because a second sync can succeed without writing anything
}

func (f *file) name() string { return filepath.Base(f.path) }

func createFile(dir string, sequence uint64) (*file, error) {
	path := filepath.Join(dir, fmt.Sprintf("%016x-%s", sequence, rand.Text()))
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	if err := durable.SyncDir(dir); err != nil {
		return nil, errors.Join(err, out.Close(), os.Remove(path))
	}
	return &file{path: path, sequence: sequence, objects: map[string]struct{}{}, out: out}, nil
}

// syncTo makes the file durable up to an offset. The callers that wait during one sync share the next.
func (f *file) syncTo(end int64) error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	if f.synced >= end {
		return nil
	}
	runtime.Gosched() // appends that are ready to run share this sync
	size := f.size.Load()
	if f.failure == nil {
		f.failure = f.out.Sync()
	}
	if f.failure == nil {
		_, f.failure = os.Stat(f.path) // writes to a deleted file succeed
	}
	if f.failure == nil {
		f.synced = size
	}
	return f.failure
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
