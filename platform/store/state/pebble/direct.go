package pebble

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/platform/store/state"
)

// The methods in this file serve a caller that keeps state in an arena of its own and moves it to disk.

// Adopt stores changes that were made elsewhere, so that they are part of the next barrier's generation. They are not
// visible to reads. The LSM must be empty.
func (b *Backend) Adopt(changes state.Frozen) {
	if changes.Len() == 0 {
		return
	}
	b.throttle.update(int(b.reclaimer.pending.Load())) // nothing is being merged, because the LSM is empty
	time.Sleep(b.throttle.nextPause(spillPause))
	r := newRun()
	defer close(r.written)
	b.runs = append(b.runs, r)
	w := b.newFiles(r)
	r.err = errors.Join(w.addAll(changes), w.clears.upTo(nil, w.remove), w.clears.close(), w.closeFile())
	if r.err == nil {
		r.err = r.open(b, w.paths)
	}
	b.check(errors.Join(r.err, os.RemoveAll(w.dir)))
	b.checkDisk()
}

// FreezeWith returns the adopted changes, followed by those of last, as one generation. It omits the adopted
// changes that obsolete selects.
func (b *Backend) FreezeWith(last state.Frozen, obsolete func(state.Entry) bool) state.Frozen {
	f := &frozen{b: b, runs: b.runs, last: &generation{Frozen: last}, obsolete: obsolete}
	f.last.holds.Store(1)
	b.runs = nil
	return f
}

// Write merges entries into the LSM, bypassing the tier, and releases them. Only Lookup and Range can read them.
func (b *Backend) Write(entries state.Frozen) {
	time.Sleep(b.throttle.nextPause(spillPause))
	b.mergeNow(entries, nil)
}

// Lookup visits the entries in the LSM that have any of the hashes.
func (b *Backend) Lookup(hashes []uint64, visit func(state.Entry)) {
	b.misc = b.misc[:0]
	for _, hash := range hashes {
		b.misc = append(b.misc, miss{hash: hash})
	}
	slices.SortFunc(b.misc, func(x, y miss) int { return cmp.Compare(x.hash, y.hash) })
	b.readMisses()
	for i := range b.readers {
		r := &b.readers[i]
		for _, f := range r.found {
			r.row.parse(r.keyOf(f))
			visit(b.entry(&r.row, r.bytes[f.value:f.end]))
		}
		r.found = r.found[:0]
	}
}

// Range visits the entries in the LSM whose hashes are between first and last, both inclusive, in order.
func (b *Backend) Range(first, last uint64, visit func(state.Entry)) {
	upper := append(appendPrefix(nil, last), 0xff) // after every rank
	it, err := b.db.NewIter(&pebble.IterOptions{LowerBound: appendPrefix(nil, first), UpperBound: upper})
	b.check(err)
	defer func() { b.check(errors.Join(it.Error(), it.Close())) }()
	var at row
	for ok := it.First(); ok; ok = it.Next() {
		at.parse(it.Key())
		visit(b.entry(&at, it.Value()))
	}
	b.checkDisk()
}

// DiskBytes returns the size of the LSM's files.
func (b *Backend) DiskBytes() int64 { return b.disk.Load() }
