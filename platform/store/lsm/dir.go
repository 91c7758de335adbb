package lsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/base/scratch"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// A file of at most smallFileBytes stays in memory, as long as all such files of a Dir take at most maxMemoryBytes.
	smallFileBytes = 64 << 10
	maxMemoryBytes = 256 << 10
	// Beyond its first deferredBytes, a file is passed to the disk in steps of writebackBytes. Otherwise, gigabytes can gather
	// in the page cache and delay every sync on the same disk. Most smaller files are deleted before they reach the disk.
	deferredBytes  = 64 << 20
	writebackBytes = 1 << 20
)

// Dir is a directory of temporary files that several trees share. Nothing is synced. It is safe for concurrent use.
type Dir struct {
	Path  string
	Cache *snapshot.Cache
	Log   *slog.Logger
	// Removing counts the goroutines that delete files, which takes seconds per gigabyte on some file systems.
	Removing *sync.WaitGroup
	// LocalCopy makes busy trees keep all state in runs, because the object store is remote and its cache cannot grow.
	LocalCopy bool
	// WrapWriter can be nil. Tests use it to inject faults.
	WrapWriter func(io.Writer) io.Writer

	failure     atomic.Pointer[error]
	monitor     atomic.Pointer[state.IOMonitor]
	memoryBytes atomic.Int64
}

// Fail records the first error, after which all writes fail.
func (d *Dir) Fail(err error) {
	if errors.Is(err, syscall.ENOSPC) {
		err = fmt.Errorf("%w; free disk space, or use the disk backend for fewer pipelines", err)
	}
	d.failure.CompareAndSwap(nil, &err)
}

// Err returns the error that was passed to Fail, or nil.
func (d *Dir) Err() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// CountIO implements state.IOCounter.
func (d *Dir) CountIO(monitor *state.IOMonitor) { d.monitor.Store(monitor) }

// Monitor returns the argument of CountIO, or nil.
func (d *Dir) Monitor() *state.IOMonitor { return d.monitor.Load() }

// CountStep records that a file operation has advanced.
func (d *Dir) CountStep() {
	if m := d.monitor.Load(); m != nil {
		m.Steps.Add(1)
	}
}

// Await runs reads that block the task, and reports them. Only the task may call it.
func (d *Dir) Await(read func()) {
	if m := d.monitor.Load(); m != nil && m.Wait != nil {
		m.Wait.Begin()
		defer m.Wait.End()
	}
	read()
	d.CountStep()
}

// Discounter is an optional interface for state.IOMonitor.Wait.
type Discounter interface {
	// Discount declares that a part of the last wait is no cost of its rows, because more rows could have shared it.
	// Counting it would shrink batches until their reads are no longer concurrent.
	Discount(time.Duration)
}

// Discount calls the monitor's Discounter, if it has one. Only the task may call it.
func (d *Dir) Discount(unused time.Duration) {
	if m := d.monitor.Load(); m != nil {
		if w, ok := m.Wait.(Discounter); ok {
			w.Discount(unused)
		}
	}
}

// store writes a whole file.
func (d *Dir) store(data []byte) (blob.RandomReader, error) {
	f := &file{dir: d}
	if _, err := f.Write(data); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// file is written by one goroutine, and is then a blob.RandomReader. Close deletes it.
type file struct {
	dir    *Dir
	memory []byte

	disk         *os.File // nil while the content is in memory
	out          io.Writer
	random       blob.RandomReader
	size, queued int64
}

func (f *file) Write(b []byte) (int, error) {
	if err := f.dir.Err(); err != nil {
		return 0, err
	}
	if f.disk == nil {
		if len(f.memory)+len(b) <= smallFileBytes && f.dir.memoryBytes.Load()+int64(len(b)) <= maxMemoryBytes {
			f.dir.memoryBytes.Add(int64(len(b)))
			f.memory = append(f.memory, b...)
			return len(b), nil
		}
		if err := f.create(); err != nil {
			return 0, err
		}
	}
	n, err := f.out.Write(b)
	f.dir.CountStep()
	if f.size += int64(n); f.size > max(deferredBytes, f.queued+writebackBytes) {
		f.queued = f.size
		beginWriting(f.disk.Fd(), f.size)
	}
	return n, err
}

// create moves the content to the disk.
func (f *file) create() (err error) {
	if f.disk, err = scratch.CreateFile(f.dir.Path, "run-"); err != nil {
		return err
	}
	if f.out, f.random = f.disk, blob.RandomFile(f.disk); f.dir.WrapWriter != nil {
		f.out = f.dir.WrapWriter(f.out)
	}
	_, err = f.Write(f.memory)
	f.releaseMemory()
	return err
}

func (f *file) releaseMemory() {
	f.dir.memoryBytes.Add(-int64(len(f.memory)))
	f.memory = nil
}

func (f *file) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	if f.random != nil {
		return f.random.Fill(ctx, b, offset, wait)
	}
	copy(b, f.memory[offset:offset+int64(len(b))])
	return nil
}

func (f *file) Locate(offset, length int64) (*blob.SharedFile, int64, error) {
	return blob.Locate(f.random, offset, length)
}

func (f *file) Close() error {
	if f.releaseMemory(); f.disk == nil {
		return nil
	}
	return errors.Join(f.random.Close(), os.RemoveAll(f.disk.Name()))
}

// Writer writes one run.
type Writer struct {
	snapshot.TemporaryWriter
	file *file
}

// NewWriter starts a run. Either Finish or Abort must follow.
func (d *Dir) NewWriter() (*Writer, error) {
	f := &file{dir: d}
	w, err := snapshot.NewTemporaryWriter(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Writer{w, f}, nil
}

// Finish returns the run, which must be passed to Tree.Add or Tree.Retain.
func (w *Writer) Finish() (*snapshot.Segment, error) {
	s, err := w.TemporaryWriter.Finish(w.file, w.file.dir.Cache)
	if err != nil {
		w.Abort()
	}
	return s, err
}

// Abort deletes the run.
func (w *Writer) Abort() { _ = w.file.Close() } // a leftover is deleted with the directory

// Write writes sorted entries as a run.
func (d *Dir) Write(entries iter.Seq[state.Entry]) (*snapshot.Segment, error) {
	w, err := d.NewWriter()
	if err != nil {
		return nil, err
	}
	for e := range entries {
		if err := w.Add(&e); err != nil {
			w.Abort()
			return nil, err
		}
	}
	return w.Finish()
}
