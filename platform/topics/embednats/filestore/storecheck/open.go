package storecheck

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"
	"sort"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

const (
	// maxBlocksPerCheck limits the duration of a call of Verifier.Check.
	maxBlocksPerCheck = 8
	// The readers of a stream's partitions share the results for cachedBlocks blocks, each for cacheAge.
	cachedBlocks = 1 << 14
	cacheAge     = 10 * time.Second
	// rereadBytesPerSecond limits how often quick checks of a large range read its unchanged blocks again.
	rereadBytesPerSecond = 8 << 20
	// MaxListedDeletions excludes a stream from the checks that require its full state, which lists each deleted message.
	MaxListedDeletions = 1 << 20
)

// StreamState is the part of server.StreamStore that the checks use.
type StreamState interface {
	State() server.StreamState
	FastState(*server.StreamState)
	FlushAllPending() error
}

// Open is a stream that NATS has open.
type Open struct {
	Store Store
	// State is NATS's view of the same files.
	State StreamState
	// Lost is what NATS reported as lost when it had opened the store, such as expired blocks that an outdated index listed.
	Lost []uint64
	// Trimmed reports whether the oldest block has been removed since then. NATS also counts a block as lost that a purge removes
	// during a read, so the messages before the first one are then ignored. It can be nil.
	Trimmed func() bool
	// Quick bounds the cost of frequent checks. The results for the blocks of a large range are kept longer, an append does not
	// outdate them, and a stream with more than MaxListedDeletions is checked only for corrupt records.
	Quick bool
}

// Verifier checks open streams. It is safe for concurrent use.
type Verifier struct {
	cache *lru.Cache[string, cachedBlock]
}

type cachedBlock struct {
	block
	file fs.FileInfo
	read time.Time
}

// NewVerifier returns a Verifier with an empty cache.
func NewVerifier() *Verifier {
	cache, _ := lru.New[string, cachedBlock](cachedBlocks) // fails only for an invalid size
	return &Verifier{cache}
}

// Check verifies the blocks of a range of messages, or of a first part of that range. It returns the last verified sequence,
// and whether that is the end of the stream. The error is a *Damage if a record is corrupt or missing.
func (v *Verifier) Check(o Open, want Range) (through uint64, end bool, err error) {
	var before server.StreamState
	o.State.FastState(&before)
	if err := o.State.FlushAllPending(); err != nil {
		return 0, false, err
	}
	want.To = min(want.To, before.LastSeq)
	if want.From = max(want.From, before.FirstSeq, 1); want.From > want.To {
		return want.To, want.To == before.LastSeq, o.CheckLost(o.fullState())
	}
	share := float64(want.To-want.From) / float64(before.LastSeq-before.FirstSeq+1)
	quickAge := cacheAge + time.Duration(share*float64(before.Bytes)/rereadBytesPerSecond*float64(time.Second))
	applies := func(c cachedBlock, now fs.FileInfo) bool {
		age, unchanged := time.Since(c.read), c.file.Size() == now.Size() && c.file.ModTime().Equal(now.ModTime())
		if unchanged {
			return age < cacheAge || o.Quick && age < quickAge
		}
		return o.Quick && age < cacheAge && now.Size() > c.file.Size() && c.last() >= want.To
	}
	numbers, err := o.Store.blocks()
	if err != nil {
		return 0, false, classify(err)
	}
	later := sort.Search(len(numbers), func(i int) bool {
		first, _ := blockfile.FirstSequence(o.Store.blockPath(numbers[i])) // with 0, the search can end too late
		return first > want.From
	})
	through, err = o.check(numbers[max(later-1, 0):], want, maxBlocksPerCheck, func(s Store, n uint64) (block, error) { return v.scan(s, n, applies) })
	if err != nil { // the search may have failed, or NATS has changed a file concurrently
		if numbers, err = o.Store.blocks(); err == nil {
			through, err = o.check(numbers, want, math.MaxInt, Store.scanBlock)
		}
	}
	return through, through >= before.LastSeq, err
}

func (v *Verifier) scan(s Store, n uint64, applies func(cachedBlock, fs.FileInfo) bool) (block, error) {
	path := s.blockPath(n)
	info, err := os.Stat(path)
	if err != nil {
		return block{}, err
	}
	c, ok := v.cache.Get(path)
	if ok && os.SameFile(c.file, info) && applies(c, info) {
		c.cached = true
		return c.block, nil
	}
	b, err := s.scanBlock(n)
	if err == nil && b.holes == nil {
		v.cache.Add(path, cachedBlock{b, info, time.Now()})
	}
	return b, err
}

// check reads the blocks up to the end of a range, but stops after it has read limit blocks with messages of that range.
func (o Open) check(numbers []uint64, want Range, limit int, scan func(Store, uint64) (block, error)) (through uint64, err error) {
	var runs []Range
	for i, n := range numbers {
		b, err := scan(o.Store, n)
		if errors.Is(err, fs.ErrNotExist) {
			continue // the state shows whether NATS has removed it
		}
		if err != nil {
			return 0, err
		}
		if b.holes != nil && (!b.holes[0].open || i < len(numbers)-1) { // NATS may be appending to the last block
			return 0, o.holeDamage(b, max(through, want.From-1))
		}
		if runs, through = append(runs, b.runs...), max(through, b.last()); through >= want.From {
			if !b.cached {
				limit--
			}
			if limit == 0 || through >= want.To {
				want.To = min(want.To, through)
				break
			}
		}
	}
	state := o.fullState()
	want.From, through = max(want.From, state.FirstSeq), max(through, want.To)
	want.To = min(want.To, state.LastSeq)
	for _, gap := range want.without(runs) {
		from, _ := slices.BinarySearch(state.Deleted, gap.From)
		to, _ := slices.BinarySearch(state.Deleted, gap.To+1)
		if uint64(to-from) <= gap.To-gap.From && (!o.Quick || state.NumDeleted <= MaxListedDeletions) {
			return 0, o.missing(gap)
		}
	}
	return through, o.CheckLost(state)
}

// holeDamage describes the first hole of a block whose messages follow a sequence. For a truncation, it names a lost message,
// because the next start could take the cut for an interrupted write.
func (o Open) holeDamage(b block, after uint64) *Damage {
	d := o.Store.holeDamage(b, b.holes[0])
	if !b.holes[0].open {
		return d
	}
	state := o.fullState()
	if lost, ok := errors.AsType[*Damage](o.CheckLost(state)); ok {
		d.Missing = lost.Missing
		return d
	}
	next := max(cmp.Or(b.last(), after)+1, state.FirstSeq)
	for i, _ := slices.BinarySearch(state.Deleted, next); i < len(state.Deleted) && state.Deleted[i] == next; i++ {
		next++
	}
	if next <= state.LastSeq {
		d.Missing = Range{next, next}
	}
	return d
}

// fullState lacks the deleted and the lost messages if there are too many for a quick check.
func (o Open) fullState() (state server.StreamState) {
	if o.State.FastState(&state); o.Quick && state.NumDeleted > MaxListedDeletions {
		return state
	}
	return o.State.State()
}

// CheckLost reports the messages that NATS has dropped from its state, because it could not load their block.
func (o Open) CheckLost(state server.StreamState) error {
	if state.Lost != nil {
		trimmed := o.Trimmed != nil && o.Trimmed()
		if lost := slices.DeleteFunc(slices.Clone(state.Lost.Msgs), func(n uint64) bool {
			_, known := slices.BinarySearch(o.Lost, n)
			return known || trimmed && n < state.FirstSeq
		}); len(lost) > 0 {
			return o.missing(Range{lost[0], lost[len(lost)-1]})
		}
	}
	return nil
}

func (o Open) missing(r Range) *Damage {
	d := damagef("a file in %s is missing, truncated or corrupt, and has lost %s", o.Store.path(blockDir), r)
	d.Missing = r
	return d
}
