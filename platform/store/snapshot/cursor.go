package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// blocksAhead is how many blocks of a segment are read before they are wanted.
const blocksAhead = 1

// readIndex reads a segment's tail.
func readIndex(ctx context.Context, store blob.Store, operator string, s SegmentRef) (*segmentIndex, error) {
	return readTwice(ctx, func(ctx context.Context) (*segmentIndex, error) { return readIndexOnce(ctx, store, operator, s) })
}

func readIndexOnce(ctx context.Context, store blob.Store, operator string, s SegmentRef) (*segmentIndex, error) {
	tail, err := readExtent(ctx, store, s.Extent, s.Length-s.TailBytes, s.TailBytes)
	if err != nil {
		return nil, fmt.Errorf("cannot read a segment of operator %s: %w", operator, err)
	}
	x, err := parseTail(tail, s.Length)
	if err == nil && x.entries != uint64(s.Entries) {
		err = fmt.Errorf("the segment has %d entries, but the manifest lists %d", x.entries, s.Entries)
	}
	if err != nil {
		name, at := s.place()
		name, at = locate(name, at+s.Length-s.TailBytes)
		return nil, &DamageError{Object: name, Operator: operator, Block: -1, Offset: at, Reason: err.Error()}
	}
	return x, nil
}

// readExtent reads a range within an extent. An object that ends too early is
// damaged, not absent.
func readExtent(ctx context.Context, store blob.Store, x Extent, offset, length int64) ([]byte, error) {
	return readExtentInto(ctx, store, x, offset, length, new([]byte))
}

// readExtentInto is like readExtent, but reuses a buffer, which it grows as necessary.
func readExtentInto(ctx context.Context, store blob.Store, x Extent, offset, length int64, buffer *[]byte) ([]byte, error) {
	if x.Inline != nil {
		if offset+length > int64(len(x.Inline)) {
			return nil, errShort
		}
		return x.Inline[offset : offset+length], nil
	}
	name, at := x.place()
	r := openVolumes(ctx, store, name, at+offset, length)
	defer r.Close()
	*buffer = slices.Grow((*buffer)[:0], int(length))
	b := (*buffer)[:length:length]
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, fmt.Errorf("read %d bytes at offset %d of %s: %w", length, at+offset, name, err)
	}
	return b, nil
}

// endsBefore says whether the object really ends before a place in the segment. A
// reading that ended too early tells little: connections break.
func endsBefore(ctx context.Context, store blob.Store, s SegmentRef, end int64) bool {
	if s.Inline != nil {
		return int64(len(s.Inline)) < end
	}
	name, at := s.place()
	name, last := locate(name, at+end-1)
	info, err := store.Stat(ctx, name)
	return err == nil && info.SizeBytes <= last
}

// cursor walks over the entries of one segment within a range of hashes. A
// goroutine of its own reads, checks and decompresses blocks ahead.
type cursor struct {
	operator    string
	ref         SegmentRef
	index       *segmentIndex
	first, last uint64 // hashes
	from, to    int    // blocks

	cancel      context.CancelFunc
	blocks      chan *rawBlock
	reader      sync.WaitGroup
	interrupted error // set before blocks is closed early

	entries blockEntries
	raw     *rawBlock
	pages   [][]byte // the unread ones of raw
	block   int
	err     error
	done    bool
	touched byte // keeps the compiler from removing the loads of touch
}

// rawBlock is a block whose pages have been verified and decompressed.
type rawBlock struct {
	number int
	pages  [][]byte
	err    error

	stored  []byte
	buffers [][]byte // by page
}

// rawBlocks shares buffers between merges, each of which would otherwise allocate a megabyte per input.
var rawBlocks = sync.Pool{New: func() any { return new(rawBlock) }}

// recycle ends the use of a block, which can be nil.
func (b *rawBlock) recycle() {
	if b != nil && cap(b.stored) <= 2*pagedBlockBytes {
		rawBlocks.Put(b)
	}
}

// decode fills in the pages from the stored bytes.
func (b *rawBlock) decode(x *segmentIndex) error {
	ref := &x.blocks[b.number]
	dir, err := x.openDirectory(b.number, b.stored[:ref.directoryBytes])
	b.pages = b.pages[:0]
	for i := 0; err == nil && i < dir.count(); i++ {
		if i == len(b.buffers) {
			b.buffers = append(b.buffers, nil)
		}
		var raw []byte
		raw, err = openPage(b.stored[ref.directoryBytes:][dir.begin(i):dir.begin(i+1)], &b.buffers[i])
		b.pages = append(b.pages, raw)
	}
	return err
}

func openCursor(ctx context.Context, store blob.Store, operator string, s SegmentRef, g Groups) (*cursor, error) {
	index, err := readIndex(ctx, store, operator, s)
	if err != nil {
		return nil, err
	}
	c := &cursor{operator: operator, ref: s, index: index, blocks: make(chan *rawBlock, blocksAhead)}
	c.first, c.last = g.Hashes()
	c.from, c.to = index.span(c.first, c.last)
	if s.Inline != nil && c.to-c.from <= blocksAhead { // the read cannot block
		c.cancel = func() {}
		c.read(ctx, store)
		return c, nil
	}
	ctx, c.cancel = context.WithCancel(ctx)
	c.reader.Go(func() { c.read(ctx, store) })
	return c, nil
}

// read is the cursor's goroutine; it ends with the blocks or with close.
func (c *cursor) read(ctx context.Context, store blob.Store) {
	defer close(c.blocks)
	if c.from == c.to {
		return
	}
	begin := c.index.blocks[c.from].offset
	end := c.index.blocks[c.to-1].offset + int64(c.index.blocks[c.to-1].length)
	var r io.Reader
	if c.ref.Inline != nil {
		r = bytes.NewReader(c.ref.Inline[begin:end])
	} else {
		name, at := c.ref.place()
		body := openVolumes(ctx, store, name, at+begin, end-begin)
		defer body.Close()
		r = body
	}
	for i := c.from; i < c.to; i++ {
		b := rawBlocks.Get().(*rawBlock)
		b.number = i
		err := c.readBlock(ctx, store, r, b)
		if b.err = err; !c.send(ctx, b) || err != nil {
			return
		}
	}
}

func (c *cursor) readBlock(ctx context.Context, store blob.Store, r io.Reader, b *rawBlock) error {
	ref := c.index.blocks[b.number]
	b.stored = slices.Grow(b.stored[:0], ref.length)[:ref.length]
	_, err := io.ReadFull(r, b.stored)
	if next := b.number + 1; err == nil && next < c.to && !c.index.paged { // skip a filter of version 3
		_, err = io.CopyN(io.Discard, r, c.index.blocks[next].offset-ref.offset-int64(ref.length))
	}
	if err != nil {
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if ended && endsBefore(ctx, store, c.ref, ref.offset+int64(ref.length)) {
			return c.damage(b.number, "the object is truncated")
		}
		return fmt.Errorf("cannot read a segment of operator %s: %w", c.operator, err)
	}
	if b.decode(c.index) == nil {
		return nil
	}
	if _, err := readExtentInto(blob.Refetch(ctx), store, c.ref.Extent, ref.offset, int64(ref.length), &b.stored); err != nil {
		return fmt.Errorf("cannot read a segment of operator %s: %w", c.operator, err)
	}
	b.stored = b.stored[:ref.length] // the read has reset its length
	if err := b.decode(c.index); err != nil {
		return c.damage(b.number, err.Error())
	}
	return nil
}

func (c *cursor) send(ctx context.Context, b *rawBlock) bool {
	select {
	case c.blocks <- b:
		return true
	case <-ctx.Done():
		c.interrupted = ctx.Err()
		return false
	}
}

func (c *cursor) damage(block int, reason string) error {
	return damagedBlock(c.operator, c.ref, c.index, block, reason)
}

func damagedBlock(operator string, s SegmentRef, index *segmentIndex, block int, reason string) error {
	name, offset := s.place()
	if block >= 0 && block < len(index.blocks) {
		offset += index.blocks[block].offset
	}
	name, offset = locate(name, offset)
	return &DamageError{Object: name, Operator: operator, Block: block, Offset: offset, Reason: reason}
}

// next goes to the next entry in the range; false at the end or at an error.
func (c *cursor) next() bool {
	for !c.done {
		if c.entries.next() {
			if c.entries.entry.Hash < c.first {
				continue
			}
			if c.entries.entry.Hash > c.last {
				break
			}
			return true
		}
		if err := c.entries.d.err; err != nil {
			c.err = c.damage(c.block, err.Error())
			break
		}
		if len(c.pages) == 0 && !c.nextBlock() {
			break
		}
		c.touch(c.pages[0])
		c.entries.reset(c.pages[0], c.index.states)
		c.pages = c.pages[1:]
	}
	c.done = true
	return false
}

// touch loads a page into the CPU cache at once. A merge alternates between more pages than the processor prefetches.
func (c *cursor) touch(page []byte) {
	const cacheLineBytes = 64
	sum := byte(0)
	for at := 0; at < min(len(page), 2*pageBytes); at += cacheLineBytes {
		sum += page[at]
	}
	c.touched = sum
}

func (c *cursor) nextBlock() bool {
	b := <-c.blocks
	if b == nil {
		c.err = c.interrupted
		return false
	}
	c.raw.recycle()
	c.raw, c.block, c.pages, c.err = b, b.number, b.pages, b.err
	return c.err == nil
}

func (c *cursor) skip() bool          { return c.next() }
func (c *cursor) entry() *state.Entry { return &c.entries.entry }
func (c *cursor) failure() error      { return c.err }

func (c *cursor) close() {
	c.cancel()
	c.reader.Wait()
	c.raw.recycle()
	c.raw = nil
}
