package lsm

import (
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Iterator is a snapshot.Iterator over a tree that retries failed reads of the base. SeekGE and Get read everything that was
// added before them. Next may or may not return later changes.
type Iterator struct {
	snapshot.Iterator
	// BlocksTask reports searches as waits of the task; see Dir.Await. It also controls NoWait and Concurrent.
	BlocksTask bool
	tree       *Tree
	version    *version
	at         snapshot.Position // of the last entry, from which a retry continues
	last       uint64
	err        error
}

// NewIterator returns an iterator that must be released after its last use.
func (t *Tree) NewIterator(o snapshot.IteratorOptions) *Iterator {
	return &Iterator{Iterator: snapshot.Iterator{IteratorOptions: o}, tree: t}
}

// Stale reports whether the tree has changed since the last search, or the iterator was released.
func (it *Iterator) Stale() bool { return it.version != it.tree.current.Load() }

// Release lets the tree delete obsolete files. The iterator can be used for another search.
func (it *Iterator) Release() {
	if t := it.tree; it.version != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.unpin(it.version)
		it.version = nil
		it.Reset(t.ctx, snapshot.Stack{})
	}
}

func (it *Iterator) refresh() {
	if t := it.tree; it.Stale() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.unpin(it.version)
		it.version = t.pin()
		it.Reset(t.ctx, it.version.stack)
	}
}

// Err returns the failure since the last SeekGE or Get.
func (it *Iterator) Err() error { return it.err }

// retry reports whether a read that has returned no entry should be repeated.
func (it *Iterator) retry(r *retries) bool {
	if it.err = it.Iterator.Err(); it.err == nil || snapshot.WouldBlock(it.err) {
		return false
	}
	it.err = it.tree.awaitRetry(it.version, it.err, r)
	return it.err == nil
}

// search repeats a read until it succeeds or finally fails.
func (it *Iterator) search(read func() *state.Entry) *state.Entry {
	if m := it.tree.dir.Monitor(); it.BlocksTask && m != nil && m.Wait != nil {
		m.Wait.Begin()
		defer m.Wait.End()
	}
	it.err = nil
	var r retries
	for {
		it.refresh()
		if e := it.try(read); e != nil {
			it.at.Set(e)
			return e
		}
		if !it.retry(&r) {
			return nil
		}
	}
}

// try reads once. If the task would wait for the disk or the network, it waits for all segments at the same time.
func (it *Iterator) try(read func() *state.Entry) *state.Entry {
	if !it.BlocksTask {
		return read()
	}
	it.NoWait = true
	e := read()
	if it.NoWait = false; e == nil && snapshot.WouldBlock(it.Iterator.Err()) {
		it.Concurrent = true
		e = read()
		it.Concurrent = false
	}
	return e
}

// Prefilter is snapshot.Iterator.Prefilter.
func (it *Iterator) Prefilter(positions []int, hashes []uint64) []int {
	it.refresh()
	return it.Iterator.Prefilter(positions, hashes)
}

// Get is snapshot.Iterator.Get.
func (it *Iterator) Get(at *state.Entry) *state.Entry {
	return it.search(func() *state.Entry { return it.Iterator.Get(at) })
}

// SeekGE is snapshot.Iterator.SeekGE.
func (it *Iterator) SeekGE(at *state.Entry, last uint64) *state.Entry {
	it.last = last
	return it.search(func() *state.Entry { return it.Iterator.SeekGE(at, last) })
}

// Next is snapshot.Iterator.Next.
func (it *Iterator) Next() *state.Entry {
	if e := it.Iterator.Next(); e != nil {
		it.at.Set(e)
		return e
	}
	if !it.retry(&retries{}) {
		return nil
	}
	return it.Resume()
}

// Resume is like Next, but continues in the current version of the tree. It can follow Release.
func (it *Iterator) Resume() *state.Entry {
	return it.search(func() *state.Entry {
		e := it.Iterator.SeekGE(&it.at.Entry, it.last)
		if e != nil && snapshot.Compare(e, &it.at.Entry) == 0 {
			return it.Iterator.Next()
		}
		return e
	})
}

// NextCollection is like Next, but skips the other entries of the current key and state.
func (it *Iterator) NextCollection() *state.Entry {
	const stepsPerSeek = 32
	for range stepsPerSeek {
		e := it.Iterator.Next()
		if e == nil {
			if !it.retry(&retries{}) {
				return nil
			}
			break
		}
		if !snapshot.SameCollection(e, &it.at.Entry) {
			it.at.Set(e)
			return e
		}
	}
	it.at.SetAfter(&it.at.Entry)
	return it.SeekGE(&it.at.Entry, it.last)
}
