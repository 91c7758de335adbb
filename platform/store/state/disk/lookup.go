package disk

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// The misses of a batch are read in two passes. The first never waits: it finds what is in the page cache, and starts to load
// the rest. A disk and an object store reach their rates only with many requests in flight. If the page cache is
// bypassed, the first pass also reads the disk; see pageCachePolicy.
const (
	// The first pass has up to cachedReaders goroutines, each with at least readerMisses misses.
	cachedReaders = 4
	readerMisses  = 256
	// The second pass has diskReaders, or storeReaders if it requires the object store.
	diskReaders  = 8
	storeReaders = 128
	// Up to fewMisses search all segments in the object store at the same time. The first batches of a task are that small.
	fewMisses = 16
	// Each round of direct reads repeats the searches up to their next read, so the second pass takes over after a few.
	directRounds = 4
	// pointReadBytes is the memory of a reader per segment: a stored page and a raw one.
	pointReadBytes = 16 << 10
)

// miss is a hash whose entries are required.
type miss struct {
	hash uint64
	slot state.Slot
	// key is set if only that key's value in reader.only is required, or with sub, one of its entries.
	key, sub []byte
}

// reader reads some of a batch's misses.
type reader struct {
	*lsm.Iterator
	schema     *schema
	only       *stateInfo // see Backend.onlyState
	pagedBytes int        // see Backend.pagedBytes

	found   []found
	bytes   []byte // of found
	pending []miss // would have blocked
	remote  bool   // a pending miss is not on this machine
	err     error
}

// found is an entry. Its key, sub and value are consecutive in reader.bytes.
type found struct {
	hash                 uint64
	state                *stateInfo
	expires              int64
	slot                 state.Slot // of the miss
	paged                bool       // it represents a collection that stays on disk
	key, sub, value, end int
}

func (r *reader) entry(f *found) state.Entry {
	e := state.Entry{Hash: f.hash, State: f.state.name, Key: r.bytes[f.key:f.sub], Value: r.bytes[f.value:f.end], Expires: f.expires}
	if f.state.form != state.Single {
		e.Sub = r.bytes[f.sub:f.value]
	}
	return e
}

func (r *reader) add(m *miss, s *stateInfo, e *state.Entry) {
	f := found{hash: m.hash, state: s, expires: s.expiry(e, r.schema.restoredAt), slot: m.slot, key: len(r.bytes)}
	r.bytes = append(append(append(r.bytes, e.Key...), e.Sub...), e.Value...)
	f.sub, f.value, f.end = f.key+len(e.Key), len(r.bytes)-len(e.Value), len(r.bytes)
	r.found = append(r.found, f)
}

func (r *reader) read(misses []miss) {
	defer r.Release()
	var hashes [snapshot.PrefilterHashes]uint64
	var positions [len(hashes)]int
	for chunk := range slices.Chunk(misses, len(hashes)) {
		for i := range chunk {
			hashes[i] = chunk[i].hash
		}
		blocked := r.search(chunk, r.Prefilter(positions[:0], hashes[:len(chunk)]))
		for round := 0; round < directRounds && r.Batch.Pending(); round++ {
			r.Batch.Run()
			blocked = r.search(chunk, blocked)
		}
		r.Batch.Reset()
		for _, i := range blocked {
			r.pending = append(r.pending, chunk[i])
		}
	}
}

// search reads the misses at some positions. It returns the positions of the misses that would block, in the same memory.
func (r *reader) search(misses []miss, positions []int) (blocked []int) {
	blocked = positions[:0]
	for _, i := range positions {
		if r.err != nil {
			break
		}
		entries, size := len(r.found), len(r.bytes)
		if err := r.find(&misses[i]); err != nil && snapshot.WouldBlock(err) {
			r.found, r.bytes, blocked = r.found[:entries], r.bytes[:size], append(blocked, i)
			r.remote = r.remote || errors.Is(err, blob.ErrNotCached)
		} else {
			r.err = err
		}
	}
	return blocked
}

func (r *reader) find(m *miss) error {
	if m.key != nil {
		if e := r.Get(&state.Entry{Hash: m.hash, State: r.only.name, Key: m.key, Sub: m.sub}); e != nil {
			r.add(m, r.only, e)
		}
		return r.Err()
	}
	first := len(r.found) // of the collection that is being read
	for e := r.SeekGE(&state.Entry{Hash: m.hash}, m.hash); e != nil; {
		s := r.schema.stateNamed(e.State)
		if s == nil {
			e = r.NextCollection()
			continue
		}
		if err := s.validate(e); err != nil {
			return err
		}
		r.add(m, s, e)
		if f := &r.found[first]; f.state != s || !bytes.Equal(r.bytes[f.key:f.sub], e.Key) {
			first = len(r.found) - 1
		}
		if f := &r.found[first]; s.paged && len(r.bytes)-f.key > r.pagedBytes {
			f.paged, f.value, f.end = true, f.sub, f.sub
			r.found, r.bytes, e = r.found[:first+1], r.bytes[:f.end], r.NextCollection()
		} else {
			e = r.Next()
		}
	}
	return r.Err()
}

// onlyState returns the state of all stored entries if that is a value, or else nil. A lookup can then stop at the newest
// segment that has the key.
func (b *Backend) onlyState() *stateInfo {
	if names := b.tree.States(); len(names) == 1 {
		if s := b.stateNamed(names[0]); s != nil && s.form == state.Single {
			return s
		}
	}
	return nil
}

// lookUp visits the entries of misses, which it reorders. The entries of each hash are in order.
func (b *Backend) lookUp(misses []miss, only *stateInfo, visit func(*found, state.Entry)) {
	slices.SortFunc(misses, func(x, y miss) int { return cmp.Compare(x.hash, y.hash) })
	misses = slices.CompactFunc(misses, func(x, y miss) bool { return x.hash == y.hash && x.key == nil && y.key == nil })
	b.tree.CountLookups(len(misses))
	readers, pagedBytes := min(cachedReaders, maxprocs.Available(), 1+len(misses)/readerMisses), b.pagedBytes(len(misses))
	for noWait := true; len(misses) > 0; noWait = false {
		for len(b.readers) < readers {
			b.readers = append(b.readers, &reader{Iterator: b.tree.NewIterator(snapshot.IteratorOptions{Batch: new(blob.Batch)}), schema: &b.schema, bytes: []byte{}})
		}
		active := b.readers[:min(readers, len(misses))]
		remote, direct := readers == storeReaders, noWait && b.pageCache.nextIsDirect()
		for _, r := range active {
			r.NoWait, r.only, r.pagedBytes, r.remote = noWait, only, pagedBytes, false
			r.Concurrent, r.Batch.Direct, r.Batch.MinFileBytes = remote && len(misses) <= fewMisses, direct, b.tree.Bytes()/smallShare
			r.found, r.bytes, r.pending = r.found[:0], r.bytes[:0], r.pending[:0]
		}
		if noWait && !direct {
			readConcurrently(active, misses)
		} else {
			began := time.Now()
			b.awaitReads(len(active), pointReadBytes, func() { readConcurrently(active, misses) })
			if remote {
				b.files.Discount(time.Since(began) / storeReaders * time.Duration(storeReaders-len(active)))
			}
		}
		misses, readers = misses[:0], diskReaders
		for _, r := range active {
			b.check(r.err)
			b.pageCache.observe(r.Batch, b.tree.Bytes())
			for i := range r.found {
				visit(&r.found[i], r.entry(&r.found[i]))
			}
			if misses = append(misses, r.pending...); r.remote {
				readers = storeReaders
			}
		}
	}
	b.readers = slices.Delete(b.readers, min(diskReaders, len(b.readers)), len(b.readers))
}

// awaitReads runs concurrent reads that block the task, and charges their buffers to the memory budget meanwhile.
func (b *Backend) awaitReads(readers int, bytesPerSegment int64, read func()) {
	bytes := int64(readers*b.tree.Depth()) * bytesPerSegment
	b.store.account.Charge(bytes)
	defer b.store.account.Release(bytes)
	b.files.Await(read)
}

func readConcurrently(readers []*reader, misses []miss) {
	var others sync.WaitGroup
	for i, r := range slices.Backward(readers) {
		if part := misses[len(misses)*i/len(readers) : len(misses)*(i+1)/len(readers)]; i > 0 {
			others.Go(func() { r.read(part) })
		} else {
			r.read(part)
		}
	}
	others.Wait()
}
