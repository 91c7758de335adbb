package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/durable"
)

const (
	// MaintenanceInterval is the time between two calls of Maintain.
	MaintenanceInterval = 5 * time.Second
	// maxAge is the number of rounds after which objects are moved. Garbage collection runs twice in that time.
	maxAge = 6
	movers = 8 // concurrent ones
)

// Maintain ends the current file, moves old objects out of the log, and deletes the files that are no longer required. It
// must not run concurrently with itself or with Close.
func (l *Log) Maintain() error { return l.truncate(1) }

// Len returns the number of objects that Close would move.
func (l *Log) Len() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.files {
		n += len(f.objects)
	}
	return n
}

// Close moves all objects out of the log and releases the lock. Objects that cannot be moved remain readable.
func (l *Log) Close() error {
	err := l.truncate(maxAge)
	if err == nil {
		err = l.truncate(maxAge) // the moves have written deletion records
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if w := l.writer; w != nil {
		w.seal()
		l.writer, err = nil, errors.Join(err, w.unlock())
	}
	return err
}

// truncate deletes files oldest first, because the deletion records in a file can refer to any older file.
func (l *Log) truncate(rounds int) error {
	w, due := l.advance(rounds)
	for _, f := range due {
		if err := l.evacuate(w, f); err != nil {
			return err
		}
		err := os.Remove(f.path)
		if err == nil {
			err = durable.SyncDir(l.dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		l.mu.Lock()
		l.files = slices.Delete(l.files, 0, 1)
		l.mu.Unlock()
	}
	return nil
}

// advance seals and ages the files, and returns the leading ones that are empty or old.
func (l *Log) advance(rounds int) (w *writer, due []*file) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w = l.writer; w == nil {
		return nil, nil
	}
	w.seal()
	w.suspended = false
	for i, f := range l.files {
		if f.age += rounds; i == len(due) && (f.age >= maxAge || len(f.objects) == 0) {
			due = append(due, f)
		}
	}
	return w, due
}

// evacuate moves the live objects of a sealed file.
func (l *Log) evacuate(w *writer, f *file) error {
	l.mu.Lock()
	names := slices.Sorted(maps.Keys(f.objects))
	l.mu.Unlock()
	var moves errgroup.Group
	moves.SetLimit(movers)
	for _, name := range names {
		moves.Go(func() error {
			w.moving.RLock()
			defer w.moving.RUnlock()
			data, err := l.Read(name)
			if errors.Is(err, fs.ErrNotExist) {
				l.forgetIn(f, name)
				return nil
			}
			if err == nil {
				err = w.move(name, data)
			}
			if err != nil {
				return fmt.Errorf("cannot move object %s out of %s: %w", name, l.dir, err)
			}
			l.remove(name)
			return nil
		})
	}
	return moves.Wait()
}

// forgetIn drops an object whose file has disappeared, unless the name has been stored again.
func (l *Log) forgetIn(f *file, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, live := f.objects[name]; live {
		l.forget(name)
	}
}
