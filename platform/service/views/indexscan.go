package views

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// IndexPrefix contains the values of the leading columns of an index. The zero value has none.
type IndexPrefix struct {
	encoded []byte
	bucket  int
}

// With returns the prefix with the encoded value of the next column.
func (p IndexPrefix) With(value []byte) IndexPrefix {
	if p.encoded == nil {
		p.bucket = view.IndexBucket(value)
	}
	p.encoded = slices.Concat(p.encoded, value)
	return p
}

// Fits reports whether the prefix is short enough to be searched.
func (p IndexPrefix) Fits() bool { return len(p.encoded) < view.MaxSortKeyBytes }

// IndexRange contains the positions from From up to, but not including, To.
type IndexRange struct{ From, To []byte }

// Range returns the positions that start with the prefix. No position starts with 0xff.
func (p IndexPrefix) Range() IndexRange {
	for i, b := range slices.Backward(p.encoded) {
		if b != 0xff {
			return IndexRange{p.encoded, append(p.encoded[:i:i], b+1)}
		}
	}
	return IndexRange{To: []byte{0xff}}
}

// IndexScan selects entries of an index.
type IndexScan struct {
	Prefix IndexPrefix
	Ranges []IndexRange // within Prefix, in the order in which they are read
	// Sorted is the number of leading columns by which entries must be visited in order.
	Sorted int
	// Ties is set if the caller sorts by further columns, so it requires all entries that are equal in the sorted ones.
	Ties bool
	// Enough, if set, is called wherever the scan can end without omitting a row that sorts before a visited one.
	Enough func() (bool, error)
}

var errEnough = errors.New("the scan has visited enough rows")

// Scan visits the view's keys and values that a scan selects, unless they have expired at clock. Both are valid until
// visit returns.
func (x *Index) Scan(ctx context.Context, scan IndexScan, clock int64, visit func(by, value []byte) error) error {
	table, err := x.open(ctx)
	if err != nil {
		return err
	}
	s := scanner{IndexScan: scan, index: x, stack: table.Stack(), clock: clock, visit: visit}
	first, end, width := 0, view.IndexBuckets, 1
	if scan.Prefix.encoded != nil {
		first, end = scan.Prefix.bucket, scan.Prefix.bucket+1
	} else if scan.Sorted > 0 {
		width = view.IndexBuckets
	}
	for _, r := range scan.Ranges {
		for bucket := first; bucket < end && err == nil; bucket += width {
			err = s.merge(ctx, r, bucket, width)
		}
	}
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

type scanner struct {
	IndexScan
	index *Index
	stack snapshot.Stack
	rows  *snapshot.Table // of the view; nil until an entry lacks its value
	clock int64
	visit func(by, value []byte) error
	tie   []byte // the scan cannot end while positions start with it; empty if it can
}

// bucketCursor is an iterator at an entry of a bucket.
type bucketCursor struct {
	snapshot.Iterator
	at *state.Entry
}

// bucketCursors keeps the page buffers of iterators.
var bucketCursors = sync.Pool{New: func() any { return new(bucketCursor) }}

// merge visits a range of count buckets in order.
func (s *scanner) merge(ctx context.Context, r IndexRange, first, count int) error {
	queue := make([]*bucketCursor, 0, count) // in descending order
	enqueue := func(c *bucketCursor, at *state.Entry) error {
		if c.at = at; at != nil && bytes.Compare(at.Sub, r.To) < 0 {
			i, _ := slices.BinarySearchFunc(queue, c, func(a, b *bucketCursor) int { return bytes.Compare(b.at.Sub, a.at.Sub) })
			queue = slices.Insert(queue, i, c)
			return nil
		}
		defer bucketCursors.Put(c)
		if err := c.Err(); err != nil {
			return fmt.Errorf("cannot read index %s: %w", s.index.Name, err)
		}
		return ctx.Err()
	}
	var err error
	for bucket := first; bucket < first+count && err == nil; bucket++ {
		c, by := bucketCursors.Get().(*bucketCursor), key.AppendInt(nil, int64(bucket))
		from := state.Entry{Hash: key.Hash(by), State: view.IndexState, Key: by, Sub: r.From}
		c.CachePages = true
		c.Reset(ctx, s.stack)
		err = enqueue(c, c.SeekGE(&from, from.Hash))
	}
	for len(queue) > 0 && err == nil {
		c := queue[len(queue)-1]
		if err = s.entry(ctx, c.at); err == nil {
			queue = queue[:len(queue)-1]
			err = enqueue(c, c.Next())
		}
	}
	for _, c := range queue {
		bucketCursors.Put(c)
	}
	return err
}

func (s *scanner) entry(ctx context.Context, stored *state.Entry) (err error) {
	if !bytes.HasPrefix(stored.Sub, s.tie) {
		if err := s.mayEnd(); err != nil {
			return err
		}
	}
	var e view.IndexEntry
	if err := e.Decode(len(s.index.Columns), stored.Sub, stored.Value); err != nil {
		return fmt.Errorf("cannot read index %s: %w: %w", s.index.Name, err, catalog.ErrDamaged)
	}
	if e.Expires != 0 && e.Expires <= s.clock {
		return nil
	}
	if !e.Covered {
		if e.Value, err = s.fetch(ctx, e.Key); e.Value == nil {
			return err
		}
	}
	if err := s.visit(e.Key, e.Value); err != nil {
		return err
	}
	if s.Sorted > 0 && (s.Ties || e.Ends[s.Sorted-1] == view.MaxSortKeyBytes) {
		s.tie = append(s.tie[:0], stored.Sub[:e.Ends[s.Sorted-1]]...)
	} else if !s.Ties {
		return s.mayEnd()
	}
	return nil
}

func (s *scanner) mayEnd() error {
	if s.tie = s.tie[:0]; s.Enough == nil {
		return nil
	}
	enough, err := s.Enough()
	if enough && err == nil {
		return errEnough
	}
	return err
}

// fetch reads a value from the view. It returns nil if the row has expired.
func (s *scanner) fetch(ctx context.Context, by []byte) (value []byte, err error) {
	x := s.index
	if s.rows == nil {
		if s.rows, err = x.service.OpenTable(ctx, x.view, x.manifest); err != nil {
			return nil, err
		}
	}
	e, found, err := s.rows.Get(ctx, key.Hash(by), by)
	if !found && err == nil && x.view.TTLMs == 0 {
		err = fmt.Errorf("index %s refers to a row that view %s does not contain: %w", x.Name, x.view.Name, catalog.ErrDamaged)
	}
	return e.Value, err
}
