package disk

import (
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// The methods in this file serve a caller that keeps state in an arena of its own and moves it to disk.

// Adopt stores changes that were made elsewhere, so that they are part of the next barrier's generation. They are not
// visible to reads, and the caller releases them.
func (b *Backend) Adopt(changes state.Frozen) {
	if changes.Len() > 0 {
		b.changes += changes.Len()
		r := b.addRun()
		b.write(flush{frozen: &generation{Frozen: changes}, run: r, hidden: true})
		close(r.written)
		b.checkDisk()
	}
}

// FreezeWith returns the adopted changes, followed by those of last, as one generation. It omits the adopted
// changes that obsolete selects.
func (b *Backend) FreezeWith(last state.Frozen, obsolete func(state.Entry) bool) state.Frozen {
	if len(b.runs) == 0 {
		return last
	}
	b.send(flush{number: b.hot.Generation() - 1, frozen: newGeneration(last, 1), run: b.addRun(), hidden: true})
	f := b.endEpoch(nil)
	f.obsolete = obsolete
	return f
}

// Write adds entries to the tree, bypassing the tier, and releases them. Only Lookup and Range can read them.
func (b *Backend) Write(entries state.Frozen) { b.flushNow(entries, nil) }

// Lookup visits the entries in the tree that have any of the hashes.
func (b *Backend) Lookup(hashes []uint64, visit func(state.Entry)) {
	b.missing = b.missing[:0]
	for _, hash := range hashes {
		b.missing = append(b.missing, miss{hash: hash})
	}
	b.lookUp(b.missing, nil, func(_ *found, e state.Entry) { visit(e) })
}

// LookupEntries visits the entries of a state that are in the tree at some positions, and possibly others of their hashes.
func (b *Backend) LookupEntries(name string, at []state.Entry, visit func(state.Entry)) {
	b.missing = b.missing[:0]
	for i := range at {
		b.missing = append(b.missing, miss{hash: at[i].Hash, key: at[i].Key, sub: at[i].Sub})
	}
	b.lookUp(b.missing, b.stateNamed(name), func(_ *found, e state.Entry) { visit(e) })
}

// Stores reports whether the tree has entries or tombstones of a state.
func (b *Backend) Stores(name string) bool { return slices.Contains(b.tree.States(), name) }

// Range visits the entries in the tree whose hashes are between first and last, both inclusive, in order.
func (b *Backend) Range(first, last uint64, visit func(state.Entry)) {
	const entriesPerStep = 1024
	var options snapshot.IteratorOptions
	if b.tree.HasBase() { // the segments of a checkpoint can be remote
		options = snapshot.IteratorOptions{ReadAhead: scanReadBytes, Concurrent: true}
	}
	it := b.tree.NewIterator(options)
	defer it.Release()
	for n, e := 0, it.SeekGE(&state.Entry{Hash: first}, last); e != nil; n, e = n+1, it.Next() {
		if visit(*e); n%entriesPerStep == 0 {
			b.files.CountStep()
		}
	}
	b.check(it.Err())
}

// DiskBytes returns the size of the tree's segments.
func (b *Backend) DiskBytes() int64 { return b.tree.Bytes() }
