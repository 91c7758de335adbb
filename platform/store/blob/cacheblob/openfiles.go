package cacheblob

import (
	"container/list"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
)

// Chunks stay open after a random read, because opening and closing one costs as much CPU time as reading from the disk.
const (
	maxOpenFiles = 16 << 10 // each pins about 1.5 KiB of kernel memory
	// otherFiles is how many file descriptors remain for connections and other files, or half of them if that is less.
	otherFiles = 6 << 10
)

func openFileLimit() int {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // after a failure, no chunk stays open
	return int(min(files.Cur-min(files.Cur/2, otherFiles), maxOpenFiles))
}

// openFile is the reference of an entry to its file. The zero value means that the file is not open.
type openFile struct {
	*blob.SharedFile
	element *list.Element // in shelf.opened
	// bypassed is true if the last read required the other mode. Only the second such read replaces the file.
	bypassed bool
}

// acquire records a use of a chunk, and returns its file, which the caller must release.
func (s *shelf) acquire(at place, direct bool) (*blob.SharedFile, error) {
	if f := s.sharedFile(at, direct); f != nil {
		return f, nil
	}
	e := s.use(at)
	if e == nil {
		return nil, errAbsent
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
	if s.objects[at.object][at.number] != e {
		return f, nil
	}
	if e.file.SharedFile != nil && e.file.Direct != direct && !e.file.bypassed {
		e.file.bypassed = true
		return f, nil
	}
	s.closeFile(e)
	e.file = openFile{SharedFile: f.Retain(), element: s.opened.PushFront(e)}
	s.trimOpenFiles()
	return f, nil
}

// sharedFile is acquire for a file that is open in the given mode, and otherwise returns nil.
func (s *shelf) sharedFile(at place, direct bool) *blob.SharedFile {
	s.mu.Lock()
	e := s.objects[at.object][at.number]
	if e == nil || e.file.SharedFile == nil || e.file.Direct != direct {
		s.mu.Unlock()
		return nil
	}
	e.reused, e.file.bypassed = true, false
	f, stale := e.file.Retain(), time.Since(e.used) > usedEvery
	if s.mu.Unlock(); stale {
		s.use(at)
	}
	return f
}

// closeFile releases an entry's file, if it is open. The lock is held.
func (s *shelf) closeFile(e *entry) {
	if e.file.SharedFile != nil {
		s.opened.Remove(e.file.element)
		e.file.Release()
		e.file = openFile{}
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
