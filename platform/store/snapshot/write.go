package snapshot

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// InlineBytes is up to where a part needs no object.
	InlineBytes = 64 << 10
	// smallChunkBytes is up to where a chunk is inline although there is an object.
	smallChunkBytes = 1 << 10
	// firstBufferBytes has room for a segment with one small entry.
	firstBufferBytes = 256
	largeItemBytes   = 1 << 20
	pipeBytes        = 256 << 10
)

// WritePart writes what a worker's tasks hold at a barrier: one object, none if it is small, or two; see
// separateOutputAt. On an error nothing counts; the caller may call again with the
// same snapshots, as long as their generations are not released.
func WritePart(ctx context.Context, store blob.Store, id PartID, snaps []OperatorSnapshot) (*Part, error) {
	if !separatesOutput(snaps) {
		return writePart(ctx, store, id, snaps)
	}
	p, err := writePart(ctx, store, id, slices.DeleteFunc(slices.Clone(snaps), func(s OperatorSnapshot) bool { return s.addsRetained() }))
	if err != nil {
		return nil, err
	}
	output, err := writePart(ctx, store, id, slices.DeleteFunc(slices.Clone(snaps), func(s OperatorSnapshot) bool { return !s.addsRetained() }))
	if err != nil {
		return nil, err
	}
	p.Operators, p.ObjectBytes, p.Overflowed = append(p.Operators, output.Operators...), p.ObjectBytes+output.ObjectBytes, p.Overflowed || output.Overflowed
	return p, nil
}

func writePart(ctx context.Context, store blob.Store, id PartID, snaps []OperatorSnapshot) (*Part, error) {
	if onlyLargeItems(snaps) {
		ctx = blob.RarelyRead(ctx)
	}
	w := newObjectWriter(ctx, store, id)
	p := &Part{ID: id}
	p.Operators = slices.Grow(p.Operators, len(snaps))
	for _, s := range snaps {
		o, err := w.operator(id, s)
		if err != nil {
			w.abort(err)
			return nil, fmt.Errorf("cannot write checkpoint file %s, operator %s, task %d: %w", id, s.Operator, s.Task, err)
		}
		p.Operators = append(p.Operators, o)
	}
	if err := w.finish(p); err != nil {
		return nil, fmt.Errorf("cannot write checkpoint file %s: %w", id, err)
	}
	return p, nil
}

// onlyLargeItems reports whether an object has large items, such as pending output, and no keyed state. Compaction and lookups do
// not read it.
func onlyLargeItems(snaps []OperatorSnapshot) bool {
	size := 0
	for _, s := range snaps {
		if s.Keyed != nil && s.Keyed.Len() > 0 {
			return false
		}
		for _, item := range s.Items {
			for _, data := range item.Data {
				size += len(data)
			}
		}
	}
	return size >= largeItemBytes
}

// WriteChunks stores the chunks of an item ahead of its checkpoint; see Item.Stored. It does not retain a chunk after
// the next one is produced. id.Checkpoint must exceed every ID that is committed before a manifest names the chunks.
func WriteChunks(ctx context.Context, store blob.Store, id PartID, chunks iter.Seq[[]byte]) ([]Chunk, error) {
	w := newObjectWriter(ctx, store, id)
	var item ItemRef
	for data := range chunks {
		c, err := w.chunk(data)
		if err != nil {
			w.abort(err)
			return nil, fmt.Errorf("cannot write the chunks of %s: %w", id, err)
		}
		item.Chunks = append(item.Chunks, c)
	}
	if err := w.finish(&Part{Operators: []PartOperator{{Items: []ItemRef{item}}}}); err != nil {
		return nil, fmt.Errorf("cannot write the chunks of %s: %w", id, err)
	}
	return item.Chunks, nil
}

func (w *objectWriter) operator(id PartID, s OperatorSnapshot) (PartOperator, error) {
	o := PartOperator{Operator: s.Operator, Task: s.Task, Groups: s.Groups, Timers: NextTimers{NoTimer, NoTimer}}
	if s.Timers != nil {
		o.Timers = *s.Timers
	}
	if !s.Groups.valid() {
		return o, fmt.Errorf("the key group range %s is invalid; it must be within %s", s.Groups, AllGroups())
	}
	if s.Keyed != nil && s.Keyed.Len() > 0 {
		var err error
		if o.Segments, err = w.keyed(id, s.Keyed, s.Groups); err != nil {
			return o, err
		}
	}
	written := map[*byte]Chunk{} // retained output shares its memory with the transaction
	o.Items = slices.Grow(o.Items, len(s.Items))
	for _, item := range s.Items {
		ref := ItemRef{Kind: item.Kind, Key: item.Key}
		ref.Chunks = slices.Grow(ref.Chunks, len(item.Data)+len(item.Stored))
		for _, data := range item.Data {
			c, err := w.sharedChunk(data, written)
			if err != nil {
				return o, err
			}
			ref.Chunks = append(ref.Chunks, c)
		}
		ref.Chunks = append(ref.Chunks, item.Stored...)
		o.Items = append(o.Items, ref)
	}
	return o, nil
}

// keyed writes the changes of keyed state as a segment.
func (w *objectWriter) keyed(id PartID, changes state.Frozen, groups Groups) ([]SegmentRef, error) {
	sw, err := w.segment(id)
	if err != nil {
		return nil, err
	}
	defer sw.copies.close()
	sw.cheapWrites = id.Local
	for e := range changes.Entries() {
		if err := sw.add(&e); err != nil {
			return nil, err
		}
	}
	if f, may := changes.(state.Failing); may && f.Err() != nil {
		return nil, fmt.Errorf("cannot read the state snapshot: %w", f.Err())
	}
	return w.closeSegment(sw, groups, id.Checkpoint)
}

// objectWriter keeps the first bytes in memory; when they are too many to be
// inline it begins an object and streams, so that a part of any size takes
// little memory.
type objectWriter struct {
	ctx    context.Context //nolint:containedctx // lives as long as one call of WritePart
	store  blob.Store
	name   string
	buf    []byte
	length int64
	inline int // the most bytes that need no object
	// buffered is the most bytes that are kept in memory. It exceeds inline for objects that can go to the checkpoint log.
	buffered int

	out  *bufio.Writer
	pipe *io.PipeWriter
	done chan error // gives the put's end
}

func newObjectWriter(ctx context.Context, store blob.Store, id PartID) *objectWriter {
	w := &objectWriter{ctx: ctx, store: store, name: id.objectName()}
	w.inline = int(min(InlineBytes, volumeBytes(w.name)))
	if w.buffered = w.inline; id.Logged {
		w.buffered = blob.MaxLogBytes
	}
	return w
}

func (w *objectWriter) Write(b []byte) (int, error) {
	w.length += int64(len(b))
	if w.out != nil {
		return w.out.Write(b)
	}
	if len(w.buf)+len(b) > cap(w.buf) {
		w.buf = slices.Grow(w.buf, max(len(b), len(w.buf), firstBufferBytes)) // append would copy a large buffer many more times
	}
	w.buf = append(w.buf, b...)
	if len(w.buf) <= w.buffered {
		return len(b), nil
	}
	r, pipe := io.Pipe()
	w.pipe, w.out, w.done = pipe, bufio.NewWriterSize(pipe, pipeBytes), make(chan error, 1)
	go func() {
		err := putVolumes(w.ctx, w.store, w.name, r)
		r.CloseWithError(err) // an early end of the put ends the writing
		w.done <- err
	}()
	if _, err := w.out.Write(w.buf); err != nil {
		return 0, err
	}
	w.buf = nil
	return len(b), nil
}

// segment starts a segment. The caller must close its copies.
func (w *objectWriter) segment(id PartID) (*segmentWriter, error) {
	s, err := newSegmentWriter(w)
	s.copies = directoryCopies{enabled: !id.Local, maxBuffered: maxBufferedCopyBlocks, spillDir: id.SpillDir}
	return s, err
}

// closeSegment gives the segment just written, none if it has no entries.
func (w *objectWriter) closeSegment(sw *segmentWriter, g Groups, checkpoint uint64) ([]SegmentRef, error) {
	begin := w.length - sw.info.length
	info, err := sw.close()
	if err != nil {
		return nil, err
	}
	if info.entries == 0 {
		return nil, nil
	}
	return []SegmentRef{{
		Extent:    Extent{Object: w.name, Offset: begin, Length: w.length - begin},
		TailBytes: info.tailBytes, Groups: g, FirstHash: info.firstHash, LastHash: info.lastHash,
		Entries: info.entries, Checkpoint: checkpoint,
	}}, nil
}

func (w *objectWriter) chunk(data []byte) (Chunk, error) {
	if len(data) > MaxChunkBytes {
		return Chunk{}, fmt.Errorf("a chunk of %d bytes exceeds the limit of %d; split it", len(data), MaxChunkBytes)
	}
	c := Chunk{Extent: Extent{Object: w.name, Offset: w.length, Length: int64(len(data))}, CRC: checksum(data)}
	if len(data) <= min(smallChunkBytes, w.inline) {
		c.Inline = append([]byte{}, data...)
		return c, nil
	}
	_, err := w.Write(data)
	return c, err
}

// sharedChunk is like chunk, but writes the same memory only once.
func (w *objectWriter) sharedChunk(data []byte, written map[*byte]Chunk) (c Chunk, err error) {
	if len(data) <= smallChunkBytes {
		return w.chunk(data)
	}
	if c = written[&data[0]]; c.Length != int64(len(data)) {
		c, err = w.chunk(data)
		written[&data[0]] = c
	}
	return c, err
}

// inlined reports whether the bytes that were written require no object.
func (w *objectWriter) inlined() bool { return w.length <= int64(w.inline) }

// close stores the object, unless it is inlined. If the checkpoint log accepts the object, its name changes.
func (w *objectWriter) close() error {
	switch {
	case w.inlined():
		return nil
	case w.out == nil:
		if _, err := blob.PutBytes(w.ctx, w.store, blob.LogName(w.name), w.buf); err == nil {
			w.name = blob.LogName(w.name)
			return nil
		}
		return putVolumes(w.ctx, w.store, w.name, bytes.NewReader(w.buf))
	}
	if err := w.out.Flush(); err != nil {
		w.abort(err)
		return err
	}
	if err := w.pipe.Close(); err != nil {
		return err
	}
	return <-w.done
}

// finish closes the writer, and updates the extents of a part with the location of their bytes.
func (w *objectWriter) finish(p *Part) error {
	name := w.name
	if err := w.close(); err != nil {
		return err
	}
	if !w.inlined() {
		p.ObjectBytes = w.length
	}
	p.Overflowed = !w.inlined() && w.out == nil && w.name == name
	locate := func(x *Extent) {
		switch {
		case x.Inline != nil || x.Object != name:
		case w.inlined():
			x.Inline = w.buf[x.Offset : x.Offset+x.Length : x.Offset+x.Length]
		default:
			x.Object = w.name
		}
	}
	for i := range p.Operators {
		for j := range p.Operators[i].Segments {
			locate(&p.Operators[i].Segments[j].Extent)
		}
		for j := range p.Operators[i].Items {
			for k := range p.Operators[i].Items[j].Chunks {
				locate(&p.Operators[i].Items[j].Chunks[k].Extent)
			}
		}
	}
	for i := range p.Merged {
		for j := range p.Merged[i].Output {
			locate(&p.Merged[i].Output[j].Extent)
		}
	}
	return nil
}

// abort ends a put without an object, and waits for it.
func (w *objectWriter) abort(cause error) {
	if w.out != nil {
		_ = w.pipe.CloseWithError(cause) // it never fails
		<-w.done
	}
}
