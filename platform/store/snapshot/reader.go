package snapshot

import (
	"cmp"
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxReadBytes is how much of a segment one access to the store asks for.
	maxReadBytes = 1 << 20
	// openAtOnce is how many segments' tails are read beside each other.
	openAtOnce = 16
	// cacheBytes is the cache of OpenReader. Adjacent ranges share the pages at their ends.
	cacheBytes = 8 << 20
)

// Reader finds hashes and ranges of hashes in an operator's segments. It keeps the index of each segment, which takes about
// 64 bytes per block, or up to 300 with timers. Pages are read on demand. A Reader is safe for concurrent use.
type Reader struct {
	operator   string
	checkpoint uint64
	stack      Stack
	segments   []*Segment
	tasks      []TaskState // their groups and timers
	floors     paneFloors
}

// ReaderOptions configures NewReader.
type ReaderOptions struct {
	Store    blob.Store
	Operator string
	Groups   Groups
	Cache    *Cache
	// Previous is a reader with the same options, or nil. The indexes of its segments are not read again.
	Previous *Reader
	// Copy, if set, prepares for frequent point reads. The segments then have to be closed, and are shared with Previous.
	// It stores a segment of the checkpoint log on this machine, because the log serves only whole objects.
	Copy func([]byte) (blob.RandomReader, error)
}

// OpenReader opens an operator's segments in a range of key groups, with a small cache of their own.
func OpenReader(ctx context.Context, store blob.Store, m *Manifest, operator string, g Groups) (*Reader, error) {
	return NewReader(ctx, m, ReaderOptions{Store: store, Operator: operator, Groups: g, Cache: NewCache(cacheBytes)})
}

// NewReader opens an operator's segments. The reader is empty if the checkpoint does not contain the operator.
func NewReader(ctx context.Context, m *Manifest, o ReaderOptions) (*Reader, error) {
	op := cmp.Or(m.Operator(o.Operator), &OperatorState{})
	r := &Reader{operator: o.Operator, checkpoint: m.Meta.Checkpoint, tasks: op.Tasks, floors: op.paneFloors()}
	known, used := o.Previous.byID(), map[segmentID]*Segment{}
	var created []*Segment
	for _, u := range op.units(o.Groups) {
		var live []*Segment
		for _, ref := range u.live {
			s := used[ref.id()]
			if s == nil {
				if s = o.segment(ref, known[ref.id()]); s != known[ref.id()] {
					created = append(created, s)
				}
				used[ref.id()], r.segments = s, append(r.segments, s)
			}
			live = append(live, s)
		}
		r.stack.units = append(r.stack.units, stackUnit{u.groups, live})
	}
	if err := o.openAll(ctx, created); err != nil {
		return nil, fmt.Errorf("cannot open operator %s, key groups %s, in checkpoint %d: %w", o.Operator, o.Groups, m.Meta.Checkpoint, err)
	}
	r.stack = r.stack.With(nil)
	return r, nil
}

// segment returns the segment for a reference. known is the same segment in the previous reader, or nil.
func (o *ReaderOptions) segment(ref SegmentRef, known *Segment) *Segment {
	if known != nil && o.Copy != nil && (known.Held == ref.Held || known.store == nil) {
		return known
	}
	s := &Segment{SegmentRef: ref, operator: o.Operator, store: o.Store, cache: o.Cache}
	if known != nil {
		s.index = known.index
	}
	return s
}

func (r *Reader) byID() map[segmentID]*Segment {
	out := map[segmentID]*Segment{}
	for _, s := range r.Segments() {
		out[s.id()] = s
	}
	return out
}

// Segments returns each segment once. The reader can be nil.
func (r *Reader) Segments() []*Segment {
	if r == nil {
		return nil
	}
	return r.segments
}

// Stack returns the segments for an Iterator, which does not omit dropped panes.
func (r *Reader) Stack() Stack { return r.stack }

// Checkpoint is whose segments these are.
func (r *Reader) Checkpoint() uint64 { return r.checkpoint }

// Hash visits the entries of all keys that have a hash, in order and each once.
// An entry's slices hold until visit returns.
func (r *Reader) Hash(ctx context.Context, hash uint64, visit func(state.Entry) error) error {
	return r.Range(ctx, hash, hash, visit)
}

// Group visits the entries of one key group.
func (r *Reader) Group(ctx context.Context, group uint16, visit func(state.Entry) error) error {
	first, last := Groups{group, group}.Hashes()
	return r.Range(ctx, first, last, visit)
}

// Range visits what is valid from a hash to another, both inclusive, as Restore
// would load it.
func (r *Reader) Range(ctx context.Context, first, last uint64, visit func(state.Entry) error) error {
	it := pooledIterator(ctx, r.stack, IteratorOptions{ReadAhead: maxReadBytes, CachePages: true})
	defer iterators.Put(it)
	return r.visitRange(it, first, last, visit)
}

// Hashes is like Hash for several hashes, which must be sorted. It does not cache pages.
func (r *Reader) Hashes(ctx context.Context, hashes []uint64, visit func(state.Entry) error) error {
	it := pooledIterator(ctx, r.stack, IteratorOptions{ReadAhead: maxReadBytes})
	defer iterators.Put(it)
	for i, hash := range hashes {
		if i > 0 && hash == hashes[i-1] {
			continue
		}
		if err := r.visitRange(it, hash, hash, visit); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) visitRange(it *Iterator, first, last uint64, visit func(state.Entry) error) error {
	for e := it.SeekGE(&state.Entry{Hash: first}, last); e != nil; e = it.Next() {
		if r.floors.gone(e) {
			continue
		}
		if err := visit(*e); err != nil {
			return r.wrap(err)
		}
	}
	return r.wrap(it.Err())
}

func (r *Reader) wrap(err error) error {
	if err != nil {
		return fmt.Errorf("cannot read operator %s from checkpoint %d: %w", r.operator, r.checkpoint, err)
	}
	return nil
}

// Blocks returns the raw size of the blocks that overlap a range of hashes, in units of BlockBytes.
func (r *Reader) Blocks(first, last uint64) (n int) {
	for _, u := range r.stack.units {
		from, to := u.clip(first, last)
		if from > to {
			continue
		}
		for _, s := range u.live {
			begin, end := s.index.span(from, to)
			for _, b := range s.index.blocks[begin:end] {
				n += max(int(b.rawBytes)/BlockBytes, 1)
			}
		}
	}
	return n
}

// BlockBytes is the unit of Reader.Blocks.
const BlockBytes = blockBytes

// NextTimers says when a timer in a range of hashes may be due next. It is never
// too late, and too early where an older segment has a timer that a newer one
// took back. Of what was due before the checkpoint it knows that it is gone.
func (r *Reader) NextTimers(first, last uint64) NextTimers {
	next := NextTimers{NoTimer, NoTimer}
	for _, u := range r.stack.units {
		from, to := u.clip(first, last)
		if from > to {
			continue
		}
		least := r.leastTimers(from, to)
		for _, s := range u.live {
			begin, end := s.index.span(from, to)
			for _, b := range s.index.blocks[begin:end] {
				next.Event = min(next.Event, b.timers.next(state.EventTime, least.Event))
				next.Processing = min(next.Processing, b.timers.next(state.ProcessingTime, least.Processing))
			}
		}
	}
	return next
}

// leastTimers are the earliest timers that the tasks of a range of hashes had.
// Where no task is known to have been, there may be any.
func (r *Reader) leastTimers(from, to uint64) NextTimers {
	const shift = 64 - GroupBits
	g := Groups{uint16(from >> shift), uint16(to >> shift)}
	least, covered := NextTimers{NoTimer, NoTimer}, 0
	for _, t := range r.tasks {
		if common, some := t.Groups.intersect(g); some {
			covered += int(common.Last-common.First) + 1
			least.Event, least.Processing = min(least.Event, t.Timers.Event), min(least.Processing, t.Timers.Processing)
		}
	}
	if covered <= int(g.Last-g.First) {
		return NextTimers{anyTime, anyTime}
	}
	return least
}

// anyTime is before every timer.
const anyTime = -1 << 63
