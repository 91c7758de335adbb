package cacheblob

import (
	"container/list"
	"errors"
	"io/fs"
	"syscall"

	"github.com/weirstream/weir/platform/store/blob"
)

// Chunks stay open after a random read, because opening and closing one costs as much CPU time as reading from the disk.
const (
	maxOpenFiles = 16 << 10 // each pins about 1.5 KiB of kernel memory
	// descriptorsPerOpenFile leaves half of the process's file descriptors to connections and other files.
	descriptorsPerOpenFile = 2
)

func openFileLimit() int {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // after a failure, no chunk stays open
	return int(min(files.Cur/descriptorsPerOpenFile, maxOpenFiles))
}

// openFile is the reference of an entry to its file.
type openFile struct {
	*blob.SharedFile
	element *list.Element // in shelf.opened
}

// acquire records a use of a chunk, and returns its file, which the caller must release.
func (s *shelf) acquire(at place, direct bool) (*blob.SharedFile, error) {
	e := s.use(at)
	if e == nil {
		return nil, errAbsent
	}
	if f := s.sharedFile(e, direct); f != nil {
		return f, nil
	}
	f, err := blob.OpenSharedFile(s.path(at), direct)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			s.drop(at)
		}
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if current := s.objects[at.object][at.number]; current != nil && current.Value == e {
		s.closeFile(e)
		e.file = &openFile{f.Retain(), s.opened.PushFront(e)}
		s.trimOpenFiles()
	}
	return f, nil
}

// sharedFile returns a new reference to an entry's file, or nil if it is not open in the given mode.
func (s *shelf) sharedFile(e *entry, direct bool) *blob.SharedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.file == nil || e.file.Direct != direct {
		return nil
	}
	return e.file.Retain()
}

// closeFile releases an entry's file, if it is open. The lock is held.
func (s *shelf) closeFile(e *entry) {
	if e.file != nil {
		s.opened.Remove(e.file.element)
		e.file.Release()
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
