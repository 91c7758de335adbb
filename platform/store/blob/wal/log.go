// Package wal is the write-ahead log of a blob directory. It stores small objects that are usually deleted within seconds,
// at the cost of an append and a shared sync. Objects that live longer are moved to files of their own. See docs/internals/commits.md.
//
// One process writes the log. Any process can read it, and catches up with the files at every call.
package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/weirstream/weir/platform/store/blob"
)

// Limits of the log. Objects that exceed them are written to files of their own.
const (
	MaxObjectBytes = 256 << 10
	maxFileBytes   = 16 << 20 // exceeded by at most one record
	maxLogBytes    = 256 << 20
)

// Log is safe for concurrent use.
type Log struct {
	dir string

	mu     sync.Mutex                     // guards the fields below
	files  []*file                        // oldest first
	index  map[string]map[string]location // by the first component of the name, which is the pipeline
	writer *writer                        // nil until Acquire succeeds
}

// location is the position of an object's data.
type location struct {
	file           *file
	offset, length int64
}

// New returns a reader of the log in a directory, which does not have to exist.
func New(dir string) *Log { return &Log{dir: dir, index: map[string]map[string]location{}} }

func firstComponent(name string) string {
	first, _, _ := strings.Cut(name, "/")
	return first
}

func (l *Log) find(name string) (location, bool) {
	at, found := l.index[firstComponent(name)][name]
	return at, found
}

func (l *Log) forget(name string) {
	if at, found := l.find(name); found {
		first := firstComponent(name)
		delete(at.file.objects, name)
		if delete(l.index[first], name); len(l.index[first]) == 0 {
			delete(l.index, first)
		}
	}
}

// apply updates the index with a record that extends a file by some bytes.
func (l *Log) apply(f *file, r record, bytes int) {
	end, length := f.size.Add(int64(bytes)), int64(len(r.data))
	if l.forget(r.name); r.kind != kindPut {
		return
	}
	first := firstComponent(r.name)
	if l.index[first] == nil {
		l.index[first] = map[string]location{}
	}
	l.index[first][r.name], f.objects[r.name] = location{f, end - length, length}, struct{}{}
}

// catchUp reads what another process has written since the last call.
func (l *Log) catchUp() error {
	if l.writer != nil {
		return nil
	}
	if err := l.listFiles(); err != nil {
		return err
	}
	for _, f := range l.files {
		b, err := f.read(f.size.Load(), 2*maxFileBytes)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for r, end := nextRecord(b, f.name()); end > 0; r, end = nextRecord(b, f.name()) {
			l.apply(f, r, end)
			b = b[end:]
		}
	}
	return nil
}

func (l *Log) listFiles() error {
	entries, err := os.ReadDir(l.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return err
	}
	removed := map[string]*file{}
	for _, f := range l.files {
		removed[f.name()] = f
	}
	l.files = nil
	for _, e := range entries {
		f := removed[e.Name()]
		if delete(removed, e.Name()); f == nil {
			f = &file{path: filepath.Join(l.dir, e.Name()), objects: map[string]struct{}{}}
			if _, err := fmt.Sscanf(e.Name(), "%x-", &f.sequence); err != nil || !fileName.MatchString(e.Name()) {
				continue
			}
		}
		l.files = append(l.files, f)
	}
	for _, f := range removed {
		for name := range f.objects {
			l.forget(name)
		}
	}
	return nil
}

// Read returns an object. The error is fs.ErrNotExist if the log does not contain the object, or no longer does.
func (l *Log) Read(name string) ([]byte, error) {
	l.mu.Lock()
	err := l.catchUp()
	at, found := l.find(name)
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, fs.ErrNotExist
	}
	failed := at.file.flush() != nil
	data, err := at.file.read(at.offset, at.length)
	if failed && err == nil && int64(len(data)) < at.length { // its Append is about to fail
		return nil, fs.ErrNotExist
	}
	return data, err
}

// List returns the objects whose names have a prefix, sorted by name.
func (l *Log) List(prefix string) (objects []blob.Info, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.catchUp(); err != nil {
		return nil, err
	}
	groups := l.index
	if first, _, whole := strings.Cut(prefix, "/"); whole {
		groups = map[string]map[string]location{first: l.index[first]}
	}
	for _, group := range groups {
		for name, at := range group {
			if strings.HasPrefix(name, prefix) {
				objects = append(objects, blob.Info{Name: name, SizeBytes: at.length})
			}
		}
	}
	slices.SortFunc(objects, func(x, y blob.Info) int { return strings.Compare(x.Name, y.Name) })
	return objects, nil
}
