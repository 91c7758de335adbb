package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// Segment is a segment whose index is in memory. It is safe for concurrent use.
type Segment struct {
	SegmentRef
	index    *segmentIndex
	cache    *Cache
	operator string
	store    blob.Store        // nil for a temporary segment or a copy
	random   blob.RandomReader // can be nil; its offsets count from the start of the segment
}

// ErrTemporary marks a failed read of a temporary file. The checkpoints are intact, so a restart recovers.
var ErrTemporary = errors.New("cannot read a temporary state file")

// openAll opens segments concurrently.
func (o *ReaderOptions) openAll(ctx context.Context, segments []*Segment) error {
	for batch := range slices.Chunk(segments, openAtOnce) {
		failures := make([]error, len(batch))
		var reads sync.WaitGroup
		for i, s := range batch {
			if s.index == nil || o.Copy != nil {
				reads.Go(func() { failures[i] = o.open(ctx, s) })
			}
		}
		reads.Wait()
		if err := cmp.Or(failures...); err != nil {
			for _, s := range segments {
				if s.random != nil {
					_ = s.Close() // it was only read
				}
			}
			return err
		}
	}
	return nil
}

func (o *ReaderOptions) open(ctx context.Context, s *Segment) (err error) {
	// A small segment can be part of a manifest, which need not have a file of its own.
	if o.Copy != nil && (s.Length <= InlineBytes || s.logged()) {
		whole, err := readTwice(ctx, s.readWhole)
		if s.store, s.Inline = nil, nil; err == nil {
			s.random, err = o.Copy(whole)
		}
		return err
	}
	if s.index, err = readIndex(ctx, s.store, s.operator, s.SegmentRef); err == nil && o.Copy != nil {
		s.random = openRandomVolumes(s.store, s.Extent)
	}
	return err
}

// readWhole sets the index, and returns all bytes. It verifies them, so that damage in a checkpoint is not blamed on a copy.
func (s *Segment) readWhole(ctx context.Context) (_ []byte, err error) {
	whole := s.SegmentRef
	if whole.Inline, err = readExtent(ctx, s.store, s.Extent, 0, s.Length); err != nil {
		return nil, fmt.Errorf("cannot read a segment of operator %s: %w", s.operator, err)
	}
	if s.index, err = readIndexOnce(ctx, s.store, s.operator, whole); err != nil {
		return nil, err
	}
	var b rawBlock
	for i, ref := range s.index.blocks {
		b.number, b.stored = i, whole.Inline[ref.offset:][:ref.length]
		if err := b.decode(s.index); err != nil {
			return nil, s.damage(i, err)
		}
	}
	return whole.Inline, nil
}

// Paged reports whether the segment has small pages and filters.
func (s *Segment) Paged() bool { return s.index.paged }

// States returns the names of the states that have entries or tombstones.
func (s *Segment) States() []string { return s.index.states }

// Close releases the segment's files and cached pages.
func (s *Segment) Close() error {
	s.cache.evict(s.index)
	if s.random == nil {
		return nil
	}
	return s.random.Close()
}

type readMode uint8

const (
	readWait     readMode = iota
	readNoWait            // see blob.RandomReader
	readVerified          // a damaged copy in a cache is replaced
)

// WouldBlock reports whether an iterator with NoWait has stopped because it would have to wait.
func WouldBlock(err error) bool {
	return errors.Is(err, blob.ErrPrefetching) || errors.Is(err, blob.ErrNotCached)
}

// read returns a range of the segment that starts in a block. It can use and grow the buffer.
func (s *Segment) read(ctx context.Context, block int, offset, length int64, mode readMode, batch *blob.Batch, buffer *[]byte) (b []byte, err error) {
	if mode == readVerified {
		ctx = blob.Refetch(ctx)
	}
	if s.random == nil || mode == readVerified && s.store != nil {
		b, err = readExtentInto(ctx, s.store, s.Extent, offset, length, buffer)
	} else {
		*buffer = slices.Grow((*buffer)[:0], int(length))
		b = (*buffer)[:length]
		if mode == readNoWait && batch != nil && s.Length >= batch.MinFileBytes {
			err = batch.Fill(ctx, s.random, b, offset)
		} else {
			err = s.random.Fill(ctx, b, offset, mode != readNoWait)
		}
	}
	switch {
	case err == nil:
		return b, nil
	case WouldBlock(err):
		return nil, err
	case s.store == nil:
		return nil, s.damage(block, err)
	case errors.Is(err, errShort) || endsBefore(ctx, s.store, s.SegmentRef, offset+length):
		return nil, s.damage(block, errors.New("the object is truncated"))
	}
	return nil, fmt.Errorf("cannot read a segment of operator %s: %w", s.operator, err)
}

func (s *Segment) damage(block int, reason error) error {
	if s.store == nil {
		return fmt.Errorf("%w: block %d: %w", ErrTemporary, block, reason)
	}
	return damagedBlock(s.operator, s.SegmentRef, s.index, block, reason.Error())
}

// TemporaryWriter writes a segment that is not part of a checkpoint.
type TemporaryWriter struct{ segment *segmentWriter }

// NewTemporaryWriter starts a segment.
func NewTemporaryWriter(to io.Writer) (TemporaryWriter, error) {
	s, err := newSegmentWriter(to)
	s.temporary = true
	return TemporaryWriter{s}, err
}

// Add appends an entry, which must follow the previous one in the order of Compare.
func (w TemporaryWriter) Add(e *state.Entry) error { return w.segment.add(e) }

// Finish completes the segment, and opens it. The segment owns from, which must read the bytes that were written.
func (w TemporaryWriter) Finish(from blob.RandomReader, cache *Cache) (*Segment, error) {
	info, err := w.segment.close()
	if err != nil {
		return nil, err
	}
	tail := make([]byte, info.tailBytes)
	if err := from.Fill(context.Background(), tail, info.length-info.tailBytes, true); err != nil {
		return nil, err
	}
	index, err := parseTail(tail, info.length)
	if err != nil {
		return nil, err
	}
	ref := SegmentRef{Extent: Extent{Length: info.length}, Groups: AllGroups(), FirstHash: info.firstHash, LastHash: info.lastHash, Entries: info.entries}
	return &Segment{SegmentRef: ref, index: index, cache: cache, random: from}, nil
}
