package wal

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/failpoint"
)

var errUnavailable = errors.New("the write-ahead log does not accept the object")

// Mover stores an object durably outside the log. It succeeds if the object is already there.
type Mover func(name string, data []byte) error

// writer is the state of the process that writes the log.
type writer struct {
	lock *os.File
	move Mover
	// moving keeps a move from restoring an object that is being deleted. It is locked before Log.mu.
	moving sync.RWMutex

	// These fields are guarded by Log.mu.
	current   *file // nil: the next record starts a file
	sequence  uint64
	suspended bool // from a failure until the next round of maintenance
}

// Acquire makes this process the writer. It fails if the log has another one.
func (l *Log) Acquire(move Mover) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := durable.MkdirAll(l.dir, 0o700); err != nil {
		return err
	}
	lock, err := os.Open(l.dir)
	if err != nil {
		return err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return errors.Join(&fs.PathError{Op: "lock", Path: l.dir, Err: err}, lock.Close())
	}
	w := &writer{lock: lock, move: move}
	l.files = nil // earlier reads can have skipped records that a migration has restored since
	clear(l.index)
	err = l.catchUp()
	for _, f := range l.files {
		err, w.sequence = errors.Join(err, f.adopt()), f.sequence
	}
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	l.writer = w
	return nil
}

// unlock releases the lock explicitly, because a child process shares it between fork and exec.
func (w *writer) unlock() error {
	return errors.Join(syscall.Flock(int(w.lock.Fd()), syscall.LOCK_UN), w.lock.Close())
}

// Append stores an object durably. The error is fs.ErrExist if the log already has a durable object of that name. After
// any other error, the caller should store the object elsewhere.
func (l *Log) Append(name string, data []byte) error {
	at, exists, err := l.add(name, data)
	if err != nil {
		return err
	}
	if err = failpoint.Hit(failpoint.BlobAside); err == nil {
		err = at.file.syncTo(at.offset + at.length)
	}
	switch {
	case err != nil && !exists:
		l.Delete(name)
	case err == nil && exists:
		return fs.ErrExist
	}
	return err
}

func (l *Log) add(name string, data []byte) (at location, exists bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writer == nil {
		return at, false, errUnavailable
	}
	if at, exists = l.find(name); exists {
		return at, true, nil
	}
	var total int64
	for _, f := range l.files {
		total += f.size.Load()
	}
	if len(data) > MaxObjectBytes || total >= maxLogBytes {
		return at, false, errUnavailable
	}
	err = l.write(record{kindPut, name, data})
	at, _ = l.find(name)
	return at, false, err
}

// write appends a record without syncing it. An object stays in the buffer until its sync.
func (l *Log) write(r record) (err error) {
	w := l.writer
	if w == nil || w.suspended {
		return errUnavailable
	}
	defer func() { w.suspended = err != nil }()
	if w.current == nil || w.current.size.Load() >= maxFileBytes {
		w.seal()
		w.sequence++
		if w.current, err = createFile(l.dir, w.sequence); err != nil {
			return err
		}
		l.files = append(l.files, w.current)
	}
	size, err := w.current.buffer(r)
	if err != nil {
		return err
	}
	if l.apply(w.current, r, size); r.kind == kindDelete {
		return w.current.flush()
	}
	return nil
}

// seal ends the current file.
func (w *writer) seal() {
	if f := w.current; f != nil {
		f.close()
		w.current = nil
	}
}

// Delete removes an object if this process is the writer. Like the removal of a file, that is not durable.
func (l *Log) Delete(name string) {
	l.mu.Lock()
	w := l.writer
	_, found := l.find(name)
	l.mu.Unlock()
	if w != nil && found {
		w.moving.Lock()
		defer w.moving.Unlock()
		l.remove(name)
	}
}

func (l *Log) remove(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.write(record{kind: kindDelete, name: name}) != nil {
		l.forget(name) // deleting must work on a full disk
	}
}
