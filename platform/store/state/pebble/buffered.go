package pebble

import (
	"errors"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble reads and writes tables one block at a time. With blocks as small as ours, the system calls would take most of a
// compaction's CPU time, so sequential access is buffered.
const (
	writeBufferBytes = 128 << 10
	readAheadBytes   = 64 << 10
	// scanBytes is the read-ahead for a file that is open for random reads, in which the kernel does not read ahead.
	scanBytes = 2 << 20
)

var writeBuffers = sync.Pool{New: func() any { return new([writeBufferBytes]byte) }}

// bufferedFile is a table that is being written. It is not read before it is closed.
type bufferedFile struct {
	vfs.File
	buffer *[writeBufferBytes]byte
	used   int
}

func newBufferedFile(f vfs.File) *bufferedFile {
	return &bufferedFile{File: f, buffer: writeBuffers.Get().(*[writeBufferBytes]byte)} //nolint:forcetypeassert // of this pool
}

func (f *bufferedFile) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		n := copy(f.buffer[f.used:], b[written:])
		if written, f.used = written+n, f.used+n; f.used == writeBufferBytes {
			err = f.flush()
		}
	}
	return written, err
}

func (f *bufferedFile) flush() error {
	_, err := f.File.Write(f.buffer[:f.used])
	f.used = 0
	return err
}

func (f *bufferedFile) Close() error {
	if f.buffer == nil {
		return nil
	}
	err := f.flush()
	writeBuffers.Put(f.buffer)
	f.buffer = nil
	return errors.Join(err, f.File.Close())
}

// readAheadFile reads ahead whenever a read starts where the previous one ended. It is not safe for concurrent use.
type readAheadFile struct {
	vfs.File
	buffer []byte
	start  int64 // offset of buffer
	next   int64 // end of the previous read
}

func (f *readAheadFile) ReadAt(b []byte, offset int64) (int, error) {
	sequential, end := offset == f.next, offset+int64(len(b))
	f.next = end
	if offset < f.start || end > f.start+int64(len(f.buffer)) {
		if !sequential || len(b) > readAheadBytes {
			return f.File.ReadAt(b, offset)
		}
		if f.buffer == nil {
			f.buffer = make([]byte, readAheadBytes)
		}
		n, err := f.File.ReadAt(f.buffer[:cap(f.buffer)], offset)
		f.buffer, f.start = f.buffer[:n], offset
		if err != nil && (n < len(b) || !errors.Is(err, io.EOF)) {
			return copy(b, f.buffer), err
		}
	}
	return copy(b, f.buffer[offset-f.start:]), nil
}
