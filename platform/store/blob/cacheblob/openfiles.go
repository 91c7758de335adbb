package cacheblob

import (
	"container/list"
	"sync/atomic"
	"syscall"

	"github.com/weirstream/weir/platform/store/blob"
)

// Chunks stay open after a random read, because opening and closing one costs as much CPU time as reading from the disk.
const (
	maxOpenFiles = 16 << 10 // each pins about 1.5 KiB of kernel memory
	// descriptorsPerOpenFile leaves most of the process's file descriptors to connections and other files.
	descriptorsPerOpenFile = 4
)

func openFileLimit() int {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // after a failure, no chunk stays open
	return int(min(files.Cur/descriptorsPerOpenFile, maxOpenFiles))
}

// openFile is shared by its entry and its reads. The last of them closes it.
type openFile struct {
	blob.RandomReader
	references atomic.Int32
	element    *list.Element // in shelf.opened
}

func (f *openFile) release() {
	if f.references.Add(-1) == 0 {
		_ = f.Close() // it was only read
	}
}

// acquire records a use of a chunk, and returns its file, which the caller must release.
func (s *shelf) acquire(at place) (*openFile, error) {
	e := s.use(at)
	if e == nil {
		return nil, errAbsent
	}
	if f := s.sharedFile(e); f != nil {
		return f, nil
	}
	reader, err := blob.OpenRandomFile(s.path(at))
	if err != nil {
		return nil, err
	}
	f := &openFile{RandomReader: reader}
	f.references.Store(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if current := s.objects[at.object][at.number]; current != nil && current.Value == e && e.file == nil {
		f.references.Add(1)
		e.file, f.element = f, s.opened.PushFront(e)
		s.trimOpenFiles()
	}
	return f, nil
}

// sharedFile returns a new reference to an entry's file, or nil if it is not open.
func (s *shelf) sharedFile(e *entry) *openFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.file != nil {
		e.file.references.Add(1)
	}
	return e.file
}

// closeFile releases an entry's file, if it is open. The lock is held.
func (s *shelf) closeFile(e *entry) {
	if e.file != nil {
		s.opened.Remove(e.file.element)
		e.file.release()
		e.file = nil
	}
}

// trimOpenFiles closes the files that were opened first, down to the limit. The lock is held.
func (s *shelf) trimOpenFiles() {
	for s.opened.Len() > s.maxOpened {
		s.closeFile(s.opened.Back().Value.(*entry))
	}
}

func (s *shelf) limitOpenFiles(limit int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxOpened = limit
	s.trimOpenFiles()
}
