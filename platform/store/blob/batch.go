package blob

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"unsafe"

	"github.com/weirstream/weir/platform/base/aio"
)

// Limits of direct reads. Reads beyond them use the page cache.
const (
	maxDirectBatches = 8   // per process
	maxBatchReads    = 512 // between two calls of Reset
	maxBatchBytes    = 2 << 20
	maxDirectBytes   = 64 << 10 // per read
)

// sectorBytes is the alignment that most disks require of a direct read. Others require aio.Alignment. Tests change it.
var sectorBytes = 512

// Batch performs reads that must not wait, for one goroutine. By default, it only counts them.
//
// With Direct, it collects reads, and Run submits them together, bypassing the page cache. That takes less than a third
// of the CPU time of misses in the page cache, but also reads cached pages from the disk.
type Batch struct {
	Direct bool
	// MinFileBytes is the size of the smallest file for which callers use the batch.
	MinFileBytes int64
	// Hits and Misses count the reads in the page cache while Direct is false.
	Hits, Misses int64
	// Unsupported is set if the system has rejected direct reads.
	Unsupported bool

	wholePages bool // the system has rejected reads of sectors
	reads      *directReads
}

// directReads is the memory and the kernel's queue for the reads of a Batch.
type directReads struct {
	queue   *aio.Queue
	memory  []byte
	used    int
	indexes map[rangeKey]int // in all
	all     []aio.Read
	skips   []int         // from the start of each aligned buffer to the requested range
	files   []*SharedFile // of the last reads in all, which have not run yet
	broken  bool
}

type rangeKey struct {
	reader Locator
	offset int64
}

// idleReads contains the directReads that no Batch uses. They are initialized at their first use.
var idleReads = func() chan *directReads {
	idle := make(chan *directReads, maxDirectBatches)
	for range cap(idle) {
		idle <- new(directReads)
	}
	return idle
}()

// Fill is like r.Fill without waiting. After ErrPrefetching, call Run and repeat the read.
func (b *Batch) Fill(ctx context.Context, r RandomReader, into []byte, offset int64) error {
	if l, ok := r.(Locator); ok && b.Direct && b.acquire() {
		key := rangeKey{l, offset}
		i, known := b.reads.indexes[key]
		switch {
		case !known && b.add(key, len(into)), known && i >= len(b.reads.all)-len(b.reads.files):
			return ErrPrefetching
		case known && b.reads.all[i].N >= b.reads.skips[i]+len(into):
			copy(into, b.reads.all[i].Buffer[b.reads.skips[i]:])
			return nil
		}
	}
	err := r.Fill(ctx, into, offset, false)
	switch {
	case b.Direct:
	case err == nil:
		b.Hits++
	case errors.Is(err, ErrPrefetching):
		b.Misses++
	}
	return err
}

// acquire reports whether the batch has a queue.
func (b *Batch) acquire() bool {
	if b.reads == nil && !b.Unsupported {
		select {
		case b.reads = <-idleReads:
			if b.reads.broken || b.reads.queue == nil && b.reads.init() != nil {
				b.Unsupported = true
				b.Reset()
			}
		default:
		}
	}
	return b.reads != nil && !b.Unsupported
}

func (d *directReads) init() (err error) {
	if d.queue, err = aio.NewQueue(maxBatchReads); err != nil {
		return err
	}
	memory := make([]byte, maxBatchBytes+aio.Alignment)
	padding := int(-uintptr(unsafe.Pointer(&memory[0])) % aio.Alignment)
	d.memory, d.indexes = memory[padding:][:maxBatchBytes], make(map[rangeKey]int, maxBatchReads)
	return nil
}

// add reports whether a read was added for the next Run.
func (b *Batch) add(key rangeKey, length int) bool {
	d := b.reads
	if len(d.all) == maxBatchReads || length > maxDirectBytes || d.used+length+2*aio.Alignment > len(d.memory) {
		return false
	}
	f, at, err := key.reader.Locate(key.offset, int64(length))
	if err != nil {
		b.Unsupported = errors.Is(err, errors.ErrUnsupported)
		return false
	}
	unit := sectorBytes
	if b.wholePages {
		unit = aio.Alignment
	}
	skip := int(at % int64(unit))
	size := roundUp(skip+length, unit)
	d.indexes[key] = len(d.all)
	d.all = append(d.all, aio.Read{Descriptor: f.number(), Offset: at - int64(skip), Buffer: d.memory[d.used:][:size]})
	d.skips, d.files, d.used = append(d.skips, skip), append(d.files, f), d.used+roundUp(size, aio.Alignment)
	return true
}

func roundUp(n, unit int) int { return (n + unit - 1) / unit * unit }

// Pending reports whether reads have been collected since the last Run.
func (b *Batch) Pending() bool { return b.reads != nil && len(b.reads.files) > 0 }

// Run waits for the pending reads. Fill repeats a failed read through the page cache, and then reports any error.
func (b *Batch) Run() {
	d := b.reads
	reads := d.all[len(d.all)-len(d.files):]
	if d.queue.Run(reads) != nil {
		d.broken, b.Unsupported = true, true
	}
	if slices.ContainsFunc(reads, rejected) {
		b.Unsupported, b.wholePages = b.Unsupported || b.wholePages, true
	}
	d.releaseFiles()
}

func rejected(r aio.Read) bool {
	return r.Err != nil && (errors.Is(r.Err, errors.ErrUnsupported) || errors.Is(r.Err, syscall.EINVAL))
}

func (d *directReads) releaseFiles() {
	for _, f := range d.files {
		f.Release()
	}
	clear(d.files)
	d.files = d.files[:0]
}

// Reset discards the collected reads, and releases their memory to other batches.
func (b *Batch) Reset() {
	if d := b.reads; d != nil {
		d.releaseFiles()
		clear(d.indexes)
		d.all, d.skips, d.used, b.reads = d.all[:0], d.skips[:0], 0, nil
		idleReads <- d
	}
}
