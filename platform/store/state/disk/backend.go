package disk

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// hot are the keys in memory. Methods that are not written here are its own.
type hot = arena.Tier

// Backend is a state.Backend that keeps the keys in use in an in-memory tier, and the others in an lsm.Tree. The task's
// goroutine owns it. One more goroutine, flushAll, writes frozen generations to the tree in order, and reports each one
// through merged.
//
// Invariants:
//   - A key in the tier has all of its entries and timers there, except for paged collections. The tier is authoritative
//     for that key, and the tree can be out of date.
//   - A changed key is evicted only after the tree contains its generation. Otherwise the next Resolve would read an old
//     value.
//   - The earliest timers of an evicted key are in a timer index, so that Due finds them without a scan of the tree.
//   - Freeze returns all changes since the previous barrier, including those that were spilled. Their runs stay retained,
//     and the directory outlives Close, until that result is released.
//   - At most maxUnmerged generations wait to be written while the task continues, so a slow disk causes backpressure
//     instead of unbounded memory use.
//   - Local files are temporary, and a restart never reads them. A failed write is therefore not repaired: it is recorded
//     in files, and fails the task at the next Advance or Freeze.
type Backend struct {
	hot
	schema
	store *Store
	files *lsm.Dir
	tree  *lsm.Tree
	holds atomic.Int32 // of the directory: the backend, and its unreleased changes

	maxBytes  int64 // see LimitMemory
	clock     int64
	cold      sizes // of keys that are not in the tier
	estimated bool  // cold is inexact
	hits      int64
	misses    int64
	timers    [2]*timerIndex
	unindexed [2][]timerRange // earliest first
	expiry    expiryWalk
	lapsed    []state.Slot // expireCold's
	paged     paging

	pageCache pageCachePolicy
	filter    coldFilter
	filling   []state.Slot
	missing   []miss
	readers   []*reader
	filled    int // slots, since the last Advance

	replacesAll func() bool // set during ResolveToReplace

	loading state.Loading
	used    bool    // a Resolve came
	loader  *loader // nil when no run of Load is under way

	flushes  chan flush
	flushing sync.WaitGroup
	unmerged int         // sent and not known to be done
	merged   chan uint32 // generations
	below    uint32      // the last generation that is known to be merged
	deferral deferral

	epoch      uint64       // the number of barriers so far
	epochBegan int64        // by clock
	runs       []*run       // spilled in this epoch
	changes    int          // written in this epoch
	spilled    atomic.Int64 // see Store.spilled
}

var (
	_ state.LateLoader         = (*Backend)(nil)
	_ snapshot.InPlaceRestorer = (*Backend)(nil)
	_ state.Warmer             = (*Backend)(nil)
	_ state.Pager              = (*Backend)(nil)
	_ state.Expiring           = (*Backend)(nil)
)

// sizes are the part of state.Stats that is kept by tier.
type sizes struct {
	keys, timers int
	bytes        int64
}

// add counts an entry without its key, or subtracts it if sign is -1.
func (s *sizes) add(e *state.Entry, sign int) {
	if e.State == state.TimerState {
		s.timers += sign
	} else {
		s.bytes += int64(sign * (len(e.Sub) + len(e.Value)))
	}
}

// Open makes an empty backend.
func (s *Store) Open(o state.Options) (*Backend, error) {
	tier, err := arena.OpenTier(o.Descriptors)
	if err != nil {
		return nil, err
	}
	if err := s.admit(); err != nil {
		return nil, errors.Join(err, tier.Close())
	}
	files, err := s.newDir()
	if err != nil {
		s.leave()
		return nil, errors.Join(fmt.Errorf("cannot open the on-disk state: %w", err), tier.Close())
	}
	b := &Backend{
		hot: tier, schema: newSchema(o.Descriptors), store: s, files: files, tree: lsm.New(files), loading: o.Loading,
		flushes: make(chan flush, maxUnmerged+1), merged: make(chan uint32, maxUnmerged+1), maxBytes: math.MaxInt64,
		timers: [2]*timerIndex{newTimerIndex(files), newTimerIndex(files)},
	}
	b.expiry.iter, b.paged.iter = b.tree.NewIterator(snapshot.IteratorOptions{}), b.tree.NewIterator(snapshot.IteratorOptions{CachePages: true})
	b.expiry.iter.BlocksTask, b.paged.iter.BlocksTask = true, true
	b.holds.Store(1)
	b.flushing.Go(b.flushAll)
	return b, nil
}

// Arena returns the tier, which serves all methods that take a slot.
func (b *Backend) Arena() *arena.Backend { return b.hot.Backend }

// Dir returns the directory that is deleted when the backend is closed.
func (b *Backend) Dir() string { return b.files.Path }

// CountIO implements state.IOCounter.
func (b *Backend) CountIO(monitor *state.IOMonitor) { b.files.CountIO(monitor) }

// Advance sets the clock, and does a bounded share of the work that waits.
func (b *Backend) Advance(clockMicros int64) {
	b.checkDisk()
	b.clock = max(b.clock, clockMicros)
	b.restoredAt = cmp.Or(b.restoredAt, b.clock)
	b.hot.Advance(b.clock)
	if b.loader != nil {
		return
	}
	b.settle(noWait)
	b.paged.iter.Release()
	b.expireCold()
	b.makeRoom()
}

// Resolve finds or makes slots; keys that are on disk are brought to memory.
func (b *Backend) Resolve(keys state.Keys, hashes []uint64, out []state.Slot) []state.Slot {
	b.endLoad()
	out = b.hot.Resolve(keys, hashes, out)
	missed := b.fill(&b.filter)
	b.hits += int64(len(out) - missed)
	b.misses += int64(missed)
	return out
}

// Stats are the sizes now.
func (b *Backend) Stats() state.Stats {
	b.endLoad()
	st := b.hot.Stats()
	st.Keys += max(b.cold.keys, 0)
	st.Timers += max(b.cold.timers, 0)
	st.StateBytes += max(b.cold.bytes, 0)
	st.Expired += b.paged.expired
	st.DiskBytes, st.Hits, st.Misses = b.tree.Bytes(), b.hits, b.misses
	return st
}

// Close waits for what is being merged. Generations in flight stay readable.
func (b *Backend) Close() error {
	if b.flushes == nil {
		return nil
	}
	if l := b.loader; l != nil {
		l.iter.Release()
		l.out.Abort()
	}
	b.tree.Interrupt()
	b.deferral.end()
	close(b.flushes)
	b.flushing.Wait()
	b.flushes, b.loader = nil, nil
	b.expiry.iter.Release()
	b.paged.iter.Release()
	b.releaseRuns(b.runs)
	b.tree.Close()
	for _, index := range b.timers {
		index.tree.Close()
	}
	b.filter.drop()
	b.store.leave()
	b.letGo()
	return b.hot.Close()
}

// letGo deletes the directory after its last use.
func (b *Backend) letGo() {
	if b.holds.Add(-1) == 0 {
		b.store.remove(b.files.Path)
	}
}

// checkDisk ends the task if something could not be written.
func (b *Backend) checkDisk() { check(b.files.Err()) }

// check ends the task if the disk failed it. What is read after something could not be
// written may be damaged: then that is the reason.
func (b *Backend) check(err error) {
	if err != nil {
		check(cmp.Or(b.files.Err(), err))
	}
}

// check ends a task.
func check(err error) {
	if err != nil {
		panic(state.Failure{Err: fmt.Errorf("on-disk state: %w", err)})
	}
}
