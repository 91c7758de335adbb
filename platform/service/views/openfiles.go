package views

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
)

const (
	// maxOpenFiles bounds the objects that openFiles keeps open.
	maxOpenFiles = 128
	// openFileLifetime also bounds how long a deleted object occupies disk space.
	openFileLifetime = time.Second
)

// openFiles is a store that keeps recently read objects open. A search in an index reads a page of every segment, and
// opening a file costs several times as much as reading a page.
type openFiles struct {
	blob.Store
	mu    sync.Mutex
	files map[string]*openFile
}

type openFile struct {
	blob.RandomReader
	readers sync.WaitGroup
}

// acquire returns nil if too many objects are open.
func (s *openFiles) acquire(name string) *openFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.files[name]
	if f == nil {
		if len(s.files) == maxOpenFiles {
			return nil
		}
		f = &openFile{RandomReader: blob.OpenRandom(s.Store, name)}
		s.files[name] = f
		time.AfterFunc(openFileLifetime, func() { s.expire(name) })
	}
	f.readers.Add(1)
	return f
}

func (s *openFiles) expire(name string) {
	s.mu.Lock()
	f := s.files[name]
	delete(s.files, name)
	s.mu.Unlock()
	f.readers.Wait()
	_ = f.Close() // it was only read
}

// Get implements blob.Store, except that the first Read reports a missing object.
func (s *openFiles) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if length < 0 || blob.IsRefetch(ctx) {
		return s.Store.Get(ctx, name, offset, length)
	}
	return io.NopCloser(io.NewSectionReader(readAtFunc(func(b []byte, at int64) error {
		if f := s.acquire(name); f != nil {
			defer f.readers.Done()
			return f.Fill(ctx, b, at, true)
		}
		return blob.RangeRequests{Store: s.Store, Name: name}.Fill(ctx, b, at, true)
	}), offset, length)), nil
}

// readAtFunc is an io.ReaderAt that reads all bytes or none.
type readAtFunc func(b []byte, offset int64) error

func (f readAtFunc) ReadAt(b []byte, offset int64) (int, error) {
	if err := f(b, offset); err != nil {
		return 0, err
	}
	return len(b), nil
}
