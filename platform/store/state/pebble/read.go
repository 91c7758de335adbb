package pebble

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/platform/store/state"
)

// A batch's misses are read by up to maxReaders at a time, each of which has at
// least readerMisses: fewer do not pay for the start of a goroutine.
const (
	maxReaders   = 4
	readerMisses = 64
)

// miss is a slot that is to be filled.
type miss struct {
	hash uint64
	slot state.Slot
}

// reader reads a part of a batch's misses, from tables if they say all.
type reader struct {
	db         *pebble.DB
	iter       *pebble.Iterator
	epoch      uint64 // of the iterator
	tables     *tables
	misses     []miss
	prefix     []byte
	block      []byte
	rows       blockRows
	row        row
	bytes      []byte // of found
	found      []found
	pagedBytes int // see Backend.pagedBytes
	err        error

	pending      []pendingMiss
	blocks       int // that the current lookup has read
	prefetchFrom int // see pendingMiss
}

// found is a row: its key and value lie one behind the other in reader.bytes.
type found struct {
	miss            uint32
	gone            bool // a deletion
	paged           bool // the first row of a collection that stays on disk, in place of all its rows
	key, value, end uint32
}

func (r *reader) close() error {
	if r.iter == nil {
		return nil
	}
	it := r.iter
	r.iter = nil
	return it.Close()
}

// renew opens an iterator that sees all that was merged. An older one is as
// good, and costs nothing, as long as nothing was.
func (r *reader) renew(b *Backend) error {
	epoch := b.epoch.Load()
	if r.iter != nil && r.epoch == epoch {
		return nil
	}
	if err := r.close(); err != nil {
		return err
	}
	var err error
	r.db, r.epoch = b.db, epoch
	r.iter, err = b.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tagRow}, UpperBound: []byte{tagRow + 1}})
	return err
}

// rest closes an iterator that is not used now and does not see what is there.
func (r *reader) rest(b *Backend) error {
	if r.epoch == b.epoch.Load() {
		return nil
	}
	return r.close()
}

// find finds the rows of a miss. If it returns errPrefetching, it has found none.
func (r *reader) find(b *Backend, i int) error {
	m := r.misses[i]
	if r.tables == nil || r.tables.isYoung(m.hash) {
		return r.seek(b, i)
	}
	var wanted []byte
	if alone := i+1 == len(r.misses) || r.misses[i+1].hash != m.hash; alone && b.hasOneRow() {
		wanted, _ = b.hot.Key(m.slot)
	}
	rows, size := len(r.found), len(r.bytes)
	err := r.rowsOf(r.tables, i, m.hash, wanted)
	if err != nil {
		r.found, r.bytes = r.found[:rows], r.bytes[:size]
	}
	if errors.Is(err, errManyRows) {
		return r.seek(b, i)
	}
	return err
}

// seek finds the rows of a miss by an iterator.
func (r *reader) seek(b *Backend, miss int) error {
	if err := r.renew(b); err != nil {
		return err
	}
	r.prefix = appendPrefix(r.prefix[:0], r.misses[miss].hash)
	first := -1 // in r.found, of the collection that is being read
	var collection []byte
	for ok := r.iter.SeekPrefixGE(r.prefix); ok; {
		value, err := r.iter.ValueAndErr()
		if err != nil {
			return err
		}
		key := r.iter.Key()
		r.add(miss, key, value, pebble.InternalKeyKindSet)
		if !b.states[key[rankAt]].paged {
			ok = r.iter.Next()
			continue
		}
		if first < 0 || !bytes.HasPrefix(key, collection) {
			r.row.parse(key)
			first, collection = len(r.found)-1, append(collection[:0], key[:len(key)-len(r.row.sub)]...)
		}
		f := &r.found[first]
		if len(r.bytes)-int(f.key) <= r.pagedBytes {
			ok = r.iter.Next()
			continue
		}
		f.paged, f.end = true, f.value
		r.found, r.bytes, first = r.found[:first+1], r.bytes[:f.end], -1
		collection[len(collection)-1]++
		ok = r.iter.SeekPrefixGE(collection)
	}
	return r.iter.Error()
}

// fill brings to the slots that are new what is on disk of them, and says how
// many they were.
func (b *Backend) fill() int {
	fresh := b.hot.Fresh()
	if len(fresh) == 0 {
		return 0
	}
	b.filled += len(fresh)
	b.misc = b.misc[:0]
	for _, s := range fresh {
		if b.cold.keys == 0 {
			b.hot.Filled(s)
			continue
		}
		_, hash := b.hot.Key(s)
		b.misc = append(b.misc, miss{hash, s})
	}
	if len(b.misc) == 0 {
		return len(fresh)
	}
	n := len(fresh)
	slices.SortFunc(b.misc, func(x, y miss) int { return cmp.Compare(x.hash, y.hash) })
	b.readMisses()
	for i := range b.readers {
		b.take(&b.readers[i])
	}
	for _, m := range b.misc {
		b.filledFrom(m.slot)
	}
	for _, s := range b.hot.Fresh() { // other keys of the same hashes
		b.filledFrom(s)
	}
	b.timers.commit()
	return n
}

// readMisses deals the misses out in ranges that no hash is in two of.
func (b *Backend) readMisses() {
	if b.readers == nil {
		b.readers = make([]reader, maxReaders)
	}
	n := min(maxReaders, 1+len(b.misc)/readerMisses)
	rest := b.misc
	for i := range b.readers {
		part := len(rest) / max(1, n-i)
		for part > 0 && part < len(rest) && rest[part].hash == rest[part-1].hash {
			part++
		}
		b.readers[i].misses, rest = rest[:part], rest[part:]
	}
	t, pagedBytes := b.tablesNow(), b.pagedBytes(len(b.misc))
	var beside sync.WaitGroup
	for i := range n {
		b.readers[i].tables, b.readers[i].pagedBytes, b.readers[i].err = t, pagedBytes, nil
		if i > 0 {
			beside.Go(func() { b.readers[i].read(b) })
		}
	}
	b.readers[0].read(b)
	beside.Wait()
	b.newest.letGo(t)
	var errs []error
	for i := range b.readers {
		r := &b.readers[i]
		errs = append(errs, r.err, r.rest(b)) // an old iterator would keep files that were merged into others
	}
	b.checkDisk()
	b.check(errors.Join(errs...))
}

// take brings a reader's rows into their slots. Rows of keys of the same hash
// stand between each other; those of a key that was here before are passed over,
// since it may have changed.
func (b *Backend) take(r *reader) {
	for i := range r.found {
		f := &r.found[i]
		m := r.misses[f.miss]
		r.row.parse(r.keyOf(*f))
		s := m.slot
		if known, _ := b.hot.Key(s); !bytes.Equal(known, r.row.key) {
			s = b.hot.Slot(r.row.key, m.hash)
		}
		switch {
		case !b.hot.IsFresh(s):
		case f.paged:
			b.attach(s, r.row.rank)
		default:
			b.bring(s, r.row.rank, r.row.sub, r.bytes[f.value:f.end])
		}
	}
	r.found = r.found[:0]
}

// filledFrom ends what Fresh began: a key of which something was found is in the
// tier now.
func (b *Backend) filledFrom(s state.Slot) {
	if b.hot.HoldsSomething(s) {
		key, _ := b.hot.Key(s)
		b.cold.keys--
		b.cold.bytes -= int64(len(key))
	}
	b.hot.Filled(s)
}

// bring takes a row from the disk's account to the tier's.
func (b *Backend) bring(s state.Slot, rank int, sub, value []byte) {
	d := &b.states[rank]
	if d.form == 0 {
		t, err := state.ParseTimerSub(sub)
		b.check(err)
		if _, any := b.hot.FirstTimer(s, t.Kind); !any {
			key, hash := b.hot.Key(s)
			b.timers.remove(b.db, coldTimer{t.Kind, t.Time, hash, t.Name, string(key)})
		}
		b.hot.BringTimer(s, t)
		b.cold.timers--
		return
	}
	data, expires := b.value(rank, value)
	b.check(b.Bring(s, d.id, sub, data, expires))
	b.cold.bytes -= int64(len(sub) + len(data))
}
