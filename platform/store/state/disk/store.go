// Package disk is the state backend for state that exceeds memory. The keys in use are in a tier of the arena. The rest is
// in an lsm.Tree, most of which consists of the segments of the last checkpoint.
//
// Reading. Resolve reads each missing key into the tier with all of its entries and timers. From then on, the arena serves
// every method. A large collection of a state that is declared as Paged stays in the tree; see collection.
//
// Writing. A barrier freezes the tier's generation, which a goroutine adds to the tree as a run. Changed keys stay in the
// tier until then, and the others can be evicted. A generation that grows too large is spilled before its barrier, and the
// checkpoint is then merged from the runs.
package disk

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/base/diskspace"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/scratch"
	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// StoreOptions are the settings of a process.
type StoreOptions struct {
	// Dir is a directory that the store owns exclusively. Its contents are deleted.
	Dir string
	// MemoryBytes is shared by the tiers of all backends and the cached file blocks. 0 selects DefaultMemoryBytes.
	MemoryBytes int64
	// TierBytes, unless it is 0, is the memory of each tier. Tests use it to evict small state.
	TierBytes int64
	// Account is charged for the caches while any backend is open. It can be nil.
	Account *memory.Account
	// LocalCopy is lsm.Dir.LocalCopy.
	LocalCopy bool
	// Limit restricts the size of a directory that contains Dir.
	Limit Limit
	Log   *slog.Logger
}

// The memory that a process uses for on-disk state.
const (
	DefaultMemoryBytes = 256 << 20
	MinMemoryBytes     = 16 << 20
	// One part in cacheShare is for the directories and pages of segments. They are on the heap, so they take
	// heapPercent of their size, including garbage.
	cacheShare  = 4
	heapPercent = 150
	// MinBackendBytes is the minimum memory of one backend, including its share of the block cache. The store rejects a
	// backend for which that much is not available.
	MinBackendBytes = 1 << 20
	// minTierBytes is the tier's part of MinBackendBytes.
	minTierBytes = MinBackendBytes - MinBackendBytes/cacheShare*heapPercent/100
)

// Store contains the directory and the memory that the backends of a process share.
type Store struct {
	dir        string
	log        *slog.Logger
	most       int64 // the maximum number of backends
	tiers      int64 // the total bytes of all tiers
	least      int64 // the minimum bytes of a tier
	minPaged   int64 // minPagedBytes
	cache      *snapshot.Cache
	wrapWriter func(io.Writer) io.Writer // see lsm.Dir
	localCopy  bool
	open       atomic.Int64
	account    *memory.Account
	caches     int64 // bytes

	// spilled is the size of the runs that wait for a checkpoint. Above maxSpilled, they cause one.
	spilled    atomic.Int64
	maxSpilled int64

	limiter  *diskLimiter
	removing sync.WaitGroup // directories of closed backends, and retired files

	mu sync.Mutex
}

// OpenStore creates an empty store, and deletes the files of a previous process in the background.
func OpenStore(o StoreOptions) (*Store, error) {
	if o.MemoryBytes == 0 {
		o.MemoryBytes = DefaultMemoryBytes
	}
	if o.MemoryBytes < MinMemoryBytes {
		return nil, fmt.Errorf("the state memory size (%d bytes) is too small: at least %d MiB is required", o.MemoryBytes, MinMemoryBytes>>20)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the state cache: %w", err)
	}
	leftovers, err := os.ReadDir(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("cannot clear the state cache: %w", err)
	}
	cacheBytes := o.MemoryBytes / cacheShare
	heapBytes := cacheBytes * heapPercent / 100
	s := &Store{
		localCopy: o.LocalCopy, dir: o.Dir, log: o.Log, most: o.MemoryBytes / MinBackendBytes, tiers: o.MemoryBytes - heapBytes, least: minTierBytes,
		cache: snapshot.NewCache(int(cacheBytes)), minPaged: minPagedBytes, account: o.Account, caches: heapBytes,
	}
	if o.TierBytes > 0 {
		s.tiers, s.least, s.minPaged = o.TierBytes, o.TierBytes, 0
	}
	_, free := diskspace.Of(o.Dir)
	s.maxSpilled = cmp.Or(o.Limit.Bytes, free, math.MaxInt64) / 100 * spilledPercent
	s.limiter = startDiskLimiter(o.Limit, o.Dir)
	for _, entry := range leftovers {
		s.remove(filepath.Join(o.Dir, entry.Name()))
	}
	return s, nil
}

// admit registers a backend, or returns an error if there is no memory for it.
func (s *Store) admit() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.open.Load() + 1; n > s.most {
		return fmt.Errorf("cannot open the on-disk state: all state memory is in use by %d operator instances, each of which requires %d MiB; start the "+
			"worker with --state-memory %d or more, or add workers",
			s.most, MinBackendBytes>>20, n*MinBackendBytes>>20)
	}
	if s.open.Add(1) == 1 {
		s.account.Charge(s.caches)
	}
	return nil
}

// leave undoes admit.
func (s *Store) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open.Add(-1) == 0 {
		s.account.Release(s.caches)
	}
}

// newDir creates the directory of a backend.
func (s *Store) newDir() (*lsm.Dir, error) {
	path, err := scratch.CreateDir(s.dir, "")
	if err != nil {
		return nil, err
	}
	files := &lsm.Dir{Path: path, Cache: s.cache, Log: s.log, Removing: &s.removing, LocalCopy: s.localCopy, WrapWriter: s.wrapWriter}
	s.limiter.add(path, files)
	return files, nil
}

// Share returns the memory of one tier.
func (s *Store) Share() int64 {
	return max(s.least, s.tiers/max(1, s.open.Load()))
}

// remove deletes a directory in the background. Deleting gigabytes takes seconds, which must not delay a task that
// restarts.
func (s *Store) remove(dir string) {
	s.limiter.remove(dir)
	s.removing.Go(func() {
		if err := os.RemoveAll(dir); err != nil {
			s.log.Error("failed to remove the on-disk state of a previous attempt", "err", err)
		}
	})
}

// Close deletes the store's directory. Call it after all backends are closed.
func (s *Store) Close() error {
	s.limiter.close()
	s.removing.Wait()
	if err := os.RemoveAll(s.dir); err != nil {
		return fmt.Errorf("cannot remove the state cache: %w", err)
	}
	return nil
}
