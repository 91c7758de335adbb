package disk

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	windowTimers = 4096
	// timerBufferBytes is the memory for the changes of a timerIndex that are not in its tree yet.
	timerBufferBytes   = 512 << 10
	bufferedTimerBytes = 48 // without the key
	timerKeyAt         = 10
)

// coldTimer is the earliest timer of a kind of a key that is not in the tier.
type coldTimer struct {
	time int64
	hash uint64
	name uint16
	key  string
}

func compareCold(x, y coldTimer) int {
	if x.time != y.time {
		return cmp.Compare(x.time, y.time)
	}
	if x.hash != y.hash {
		return cmp.Compare(x.hash, y.hash)
	}
	return cmp.Or(cmp.Compare(x.name, y.name), strings.Compare(x.key, y.key))
}

// entry returns an entry that sorts as the timer does. Its hash is the time, and its key is | hash 8 | name 2 | key |.
func (t coldTimer) entry(buffer []byte) state.Entry {
	key := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(buffer[:0], t.hash), t.name)
	return state.Entry{Hash: uint64(t.time) ^ 1<<63, State: "timer", Key: append(key, t.key...)}
}

func coldTimerOf(e *state.Entry) coldTimer {
	return coldTimer{int64(e.Hash ^ 1<<63), binary.BigEndian.Uint64(e.Key), binary.BigEndian.Uint16(e.Key[8:]), string(e.Key[timerKeyAt:])}
}

// timerIndex orders the cold timers of one kind by time. The earliest ones are in memory, and the others in a tree that no
// checkpoint contains. A failed write fails the backend's directory.
type timerIndex struct {
	files  *lsm.Dir
	window *btree.BTreeG[coldTimer] // the timers before end
	end    coldTimer
	whole  bool // the window contains all timers

	tree        *lsm.Tree
	buffer      []timerChange
	bufferBytes int
}

type timerChange struct {
	coldTimer
	order   int32
	removed bool
}

func newTimerIndex(files *lsm.Dir) *timerIndex {
	window := btree.NewBTreeGOptions(func(x, y coldTimer) bool { return compareCold(x, y) < 0 }, btree.Options{NoLocks: true})
	return &timerIndex{files: files, window: window, whole: true, tree: lsm.New(files)}
}

func (b *Backend) timersOf(kind state.TimerKind) *timerIndex { return b.timers[kind-state.EventTime] }

func (x *timerIndex) inWindow(t coldTimer) bool { return x.whole || compareCold(t, x.end) < 0 }

// add has no effect if the timer is present.
func (x *timerIndex) add(t coldTimer) {
	if !x.inWindow(t) {
		x.write(t, false)
		return
	}
	if x.window.Set(t); x.window.Len() > 2*windowTimers {
		for x.whole = false; x.window.Len() > windowTimers; {
			x.end, _ = x.window.PopMax()
			x.write(x.end, false)
		}
	}
}

// remove has no effect if the timer is absent.
func (x *timerIndex) remove(t coldTimer) {
	if x.inWindow(t) {
		x.window.Delete(t)
	} else {
		x.write(t, true)
	}
}

func (x *timerIndex) write(t coldTimer, removed bool) {
	x.buffer = append(x.buffer, timerChange{t, int32(len(x.buffer)), removed})
	if x.bufferBytes += bufferedTimerBytes + len(t.key); x.bufferBytes > timerBufferBytes {
		x.flush()
	}
}

func (x *timerIndex) flush() {
	if len(x.buffer) == 0 {
		return
	}
	slices.SortFunc(x.buffer, func(a, b timerChange) int { return cmp.Or(compareCold(a.coldTimer, b.coldTimer), int(b.order-a.order)) })
	newest := slices.CompactFunc(x.buffer, func(a, b timerChange) bool { return a.coldTimer == b.coldTimer })
	x.buffer, x.bufferBytes = x.buffer[:0], 0
	run, err := x.files.Write(func(yield func(state.Entry) bool) {
		var e state.Entry
		for _, change := range newest {
			e = change.entry(e.Key)
			if e.Tombstone = change.removed; !yield(e) {
				return
			}
		}
	})
	if err != nil {
		x.files.Fail(err)
		return
	}
	x.tree.Add(run, 0)
}

// first returns the earliest timer.
func (x *timerIndex) first() (coldTimer, bool) {
	if x.window.Len() == 0 && !x.whole {
		x.flush()
		check(cmp.Or(x.files.Err(), x.refill()))
	}
	return x.window.Min()
}

// refill moves the next timers from the tree to the window.
func (x *timerIndex) refill() error {
	it, from := x.tree.NewIterator(snapshot.IteratorOptions{}), x.end.entry(nil)
	defer it.Release()
	e := it.SeekGE(&from, math.MaxUint64)
	for ; e != nil && x.window.Len() < windowTimers; e = it.Next() {
		t := coldTimerOf(e)
		x.window.Load(t)
		x.write(t, true)
	}
	if x.whole = e == nil; !x.whole {
		x.end = coldTimerOf(e)
	}
	return it.Err()
}

// Due returns due timers, after reading their keys into the tier.
func (b *Backend) Due(kind state.TimerKind, upTo int64, limit int, out []state.Firing) []state.Firing {
	b.endLoad()
	b.indexTimers(kind, upTo)
	index := b.timersOf(kind)
	for range limit {
		t, found := index.first()
		if !found || t.time > upTo {
			break
		}
		index.remove(t)
		b.hot.Slot([]byte(t.key), t.hash)
	}
	b.fill(nil)
	return b.hot.Due(kind, upTo, limit, out)
}

// NextTimer returns the earliest timer of a kind. After a restore in place, it can be too early, but never too late.
func (b *Backend) NextTimer(kind state.TimerKind) (int64, bool) {
	b.endLoad()
	at, found := b.hot.NextTimer(kind)
	if cold, more := b.timersOf(kind).first(); more && (!found || cold.time < at) {
		at, found = cold.time, true
	}
	if ranges := b.unindexed[kind-state.EventTime]; len(ranges) > 0 && ranges[0].due != snapshot.NoTimer && (!found || ranges[0].due < at) {
		return ranges[0].due, true
	}
	return at, found
}
