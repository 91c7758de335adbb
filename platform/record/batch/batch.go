// Package batch is the unit that flows between operators: a view on abi's
// columns with a selection, event times, row kinds and key hashes. Batches are
// counted references, immutable once emitted. It must not know operators,
// tasks or where rows come from.
package batch

import (
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/trace"
)

// NoTime is the event time of a row that has none.
const NoTime int64 = -1 << 63

// Kind is what a row does to the changelog it is part of.
type Kind = byte

// The row kinds; a batch without Kinds is all inserts.
const (
	Insert       Kind = 0
	UpdateBefore Kind = 1
	UpdateAfter  Kind = 2
	Delete       Kind = 3
	// Truncate deletes all earlier rows, and has no values. It occurs only between a CDC source and the operator that stores
	// its table. A hash edge sends it to every task.
	Truncate Kind = frame.KindTruncate
)

// TakesBack tells the kinds of rows that say what ceases to hold.
func TakesBack(k Kind) bool { return k == UpdateBefore || k == Delete }

// Origin says where rows were read, for functions that ask and for dead
// letters. Rows of one batch come from one partition or file.
type Origin struct {
	Topic     string
	Partition int32
	Sequences []uint64 // per physical row
	Rows      []int32  // per physical row: index within its message
}

// Restriction selects the queries that receive the rows of a source.
type Restriction struct {
	Missing []string // the columns that have no valid value, so that their readers do not receive the rows
	Skip    []string // the IDs of the operators that have already processed the rows
}

// Batch is a set of rows in columnar form. Columns, Times, Kinds and Hashes are indexed by physical row. Sel, unless it
// is nil, lists the selected physical rows in order, so filters and shuffles do not copy columns. Iterate with Len and
// Row. An empty Sel selects no rows, whereas a nil Sel selects all.
//
// Batches and their buffers are pooled and reference-counted. Retain and Release can be called from any goroutine.
//
// Invariants:
//   - Each holder owns one reference, and either releases it or passes it on. Passing a batch to Process, Emit or Send
//     transfers the reference, even if the call fails.
//   - Only the creator modifies a batch, and only before it passes the batch on. Several operators and tasks can then
//     read it concurrently without locks. To change the selection, times, kinds or hashes, create a View, and give it new
//     slices with Select or the Make methods: the slices that it inherits are shared.
//   - No slice or string that points into a batch may outlive the reference, because the last Release makes the memory
//     available for reuse immediately. A view holds a reference to its parent. The build tag weirpoison overwrites
//     released memory to expose violations.
//   - Hashes is nil, or contains the hashes of the key that the receiver uses. Keyer.Encode does not verify them, so
//     clear Hashes in a view whose key differs. A wrong hash makes a key's state unreachable.
type Batch struct {
	Schema  *schema.Schema
	Columns []frame.Column
	Sel     []int32 // nil: all rows
	Times   []int64 // microseconds; nil: none known
	Kinds   []Kind  // nil: all inserts
	Hashes  []uint64
	Origin  *Origin
	// Trace is within which span the rows are, if they are one record's, or what became of it, and somebody follows it.
	Trace trace.Context
	// Restriction is set only by a source, for rows that some queries must not receive. A view does not inherit it.
	Restriction *Restriction

	rows   int // physical
	refs   atomic.Int32
	parent *Batch
	owned  []*Buffer
	sel    []int32 // backing of Sel, kept for reuse
	times  []int64
	kinds  []Kind
	hashes []uint64
	origin Origin

	foreign Origin // views on a frame; apart from origin, whose memory is kept for reuse
}

var batches = sync.Pool{New: func() any { return new(Batch) }}

// New gives an empty batch with one reference.
func New(s *schema.Schema) *Batch { return batches.Get().(*Batch).start(s) }

// NewLongLived is like New for a batch that is stored. A pooled one would keep the selection, times and origin of its
// earlier uses allocated, which no memory account includes.
func NewLongLived(s *schema.Schema) *Batch { return new(Batch).start(s) }

func (b *Batch) start(s *schema.Schema) *Batch {
	b.Schema = s
	b.refs.Store(1)
	live.Add(1)
	return b
}

// SetColumns gives the batch its columns of n physical rows; the slice is copied.
func (b *Batch) SetColumns(cols []frame.Column, n int) {
	replaced := b.Columns
	b.Columns = append(b.Columns[:0], cols...)
	// A column beyond the length would survive Release. The next block that is decoded into this batch would then
	// overwrite its children, which another batch may still be using.
	clear(replaced[min(len(cols), len(replaced)):])
	b.rows = n
}

// Keep ties a buffer to the batch: it goes back to its pool on the last Release.
func (b *Batch) Keep(buf *Buffer) { b.owned = append(b.owned, buf) }

// Physical is the number of physical rows, selected or not.
func (b *Batch) Physical() int { return b.rows }

// Len is the number of rows that are meant.
func (b *Batch) Len() int {
	if b.Sel != nil {
		return len(b.Sel)
	}
	return b.rows
}

// Row gives the physical row of the i-th row that is meant.
func (b *Batch) Row(i int) int {
	if b.Sel != nil {
		return int(b.Sel[i])
	}
	return i
}

// Time is the event time of a physical row.
func (b *Batch) Time(row int) int64 {
	if b.Times == nil {
		return NoTime
	}
	return b.Times[row]
}

// Kind is the row kind of a physical row.
func (b *Batch) Kind(row int) Kind {
	if b.Kinds == nil {
		return Insert
	}
	return b.Kinds[row]
}

// Retain adds a reference.
func (b *Batch) Retain() *Batch {
	if b.refs.Add(1) <= 1 {
		panic("batch: Retain was called on a batch that was already released")
	}
	return b
}

// Release gives a reference back; with the last one the batch's buffers return
// to their pools and its memory may be reused at once.
func (b *Batch) Release() {
	switch n := b.refs.Add(-1); {
	case n > 0:
		return
	case n < 0:
		panic("batch: a batch was released more times than it was retained")
	}
	live.Add(-1)
	for i, buf := range b.owned {
		buf.release()
		b.owned[i] = nil
	}
	parent := b.parent
	clear(b.Columns)
	b.Columns, b.owned = b.Columns[:0], b.owned[:0]
	b.Schema, b.Sel, b.Times, b.Kinds, b.Hashes, b.Origin, b.parent = nil, nil, nil, nil, nil, nil, nil
	b.rows, b.foreign, b.Trace, b.Restriction = 0, Origin{}, trace.Context{}, nil
	if poison {
		poisonInts(b.sel, b.times, b.hashes)
	}
	batches.Put(b)
	if parent != nil {
		parent.Release()
	}
}

// View gives a batch that shares b's rows under its own selection and takes
// over the caller's reference to b. Fill the selection by Select.
func (b *Batch) View() *Batch {
	v := New(b.Schema)
	v.SetColumns(b.Columns, b.rows)
	v.Sel, v.Times, v.Kinds, v.Hashes, v.Origin, v.Trace = b.Sel, b.Times, b.Kinds, b.Hashes, b.Origin, b.Trace
	v.parent = b
	return v
}

// Select gives a selection of n rows to write to, backed by the batch's own memory.
func (b *Batch) Select(n int) []int32 {
	if b.sel == nil || cap(b.sel) < n { // no rows at all is a selection too, and not nil
		b.sel = make([]int32, n, roundUp(n))
	}
	b.Sel = b.sel[:n]
	return b.Sel
}

// MakeTimes gives event times for all physical rows to write to.
func (b *Batch) MakeTimes() []int64 {
	if cap(b.times) < b.rows {
		b.times = make([]int64, roundUp(b.rows))
	}
	b.Times = b.times[:b.rows]
	return b.Times
}

// MakeKinds gives row kinds for all physical rows to write to.
func (b *Batch) MakeKinds() []Kind {
	if cap(b.kinds) < b.rows {
		b.kinds = make([]Kind, roundUp(b.rows))
	}
	b.Kinds = b.kinds[:b.rows]
	return b.Kinds
}

// MakeHashes gives key hashes for all physical rows to write to.
func (b *Batch) MakeHashes() []uint64 {
	if cap(b.hashes) < b.rows {
		b.hashes = make([]uint64, roundUp(b.rows))
	}
	b.Hashes = b.hashes[:b.rows]
	return b.Hashes
}

// MakeOrigin gives an origin for all physical rows to write to.
func (b *Batch) MakeOrigin(topic string, partition int32) *Origin {
	o := &b.origin
	o.Topic, o.Partition = topic, partition
	if cap(o.Sequences) < b.rows {
		o.Sequences = make([]uint64, roundUp(b.rows))
		o.Rows = make([]int32, roundUp(b.rows))
	}
	o.Sequences, o.Rows = o.Sequences[:b.rows], o.Rows[:b.rows]
	b.Origin = o
	return o
}

// roundUp keeps reused slices from growing by every odd batch.
func roundUp(n int) int {
	c := 256
	for c < n {
		c *= 2
	}
	return c
}
