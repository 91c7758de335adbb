package cacheblob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/weirstream/weir/platform/store/blob"
)

// errOffset is an offset behind an object's end.
var errOffset = errors.New("the offset is past the end of the object")

// Get opens a range. What of it is not here is fetched, in whole chunks, and kept.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := blob.CheckName(name); err != nil {
		return nil, err
	}
	if offset < 0 || offset/chunkBytes >= math.MaxUint32 {
		return nil, fmt.Errorf("cannot get object %s at offset %d: %w", name, offset, errOffset)
	}
	r := &reader{ctx: ctx, store: s, name: name, object: objectOf(name), next: uint32(offset / chunkBytes), left: length, chunk: newChunk()}
	r.end = math.MaxUint32
	if length < 0 {
		r.left = math.MaxInt64
	} else if end := (offset + length + chunkBytes - 1) / chunkBytes; end < math.MaxUint32 {
		r.end = max(uint32(end), r.next+1)
	}
	// The first chunk is looked at now, for whoever asks wants to know whether there is such an object.
	err := r.advance()
	skip := int(offset % chunkBytes)
	if err == nil && skip > r.chunk.length {
		err = fmt.Errorf("cannot get object %s at offset %d: %w", name, offset, errOffset)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	r.rest = r.rest[skip:]
	return r, nil
}

// reader goes from chunk to chunk.
type reader struct {
	ctx    context.Context //nolint:containedctx // a reader has no other way to hear of its end
	store  *Store
	name   string
	object object
	left   int64 // bytes to give still

	chunk     *chunk
	rest      []byte // of the chunk
	next, end uint32 // chunks

	far    io.ReadCloser // the store's own, at the beginning of the next chunk; nil if none is open
	farEnd uint32        // the first chunk that it does not have
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.left > 0 && !r.chunk.last() {
		if err := r.advance(); err != nil {
			return 0, err
		}
	}
	if r.left == 0 || len(r.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(int64(len(p)), r.left)], r.rest)
	r.rest, r.left = r.rest[n:], r.left-int64(n)
	return n, nil
}

// advance goes to the next chunk, wherever it is.
func (r *reader) advance() error {
	if err := r.ctx.Err(); err != nil {
		return fmt.Errorf("read object %s: %w", r.name, err)
	}
	at := place{r.object, r.next}
	if r.far != nil && r.next == r.farEnd {
		if err := r.closeFar(); err != nil {
			return err
		}
	}
	if r.far == nil {
		if !blob.IsRefetch(r.ctx) && r.store.find(at, r.chunk) {
			r.turn()
			return nil
		}
		if err := r.openFar(); err != nil {
			return err
		}
	} else {
		r.store.misses.Add(1)
	}
	if err := r.chunk.fill(r.far); err != nil {
		return fmt.Errorf("read object %s: %w", r.name, err)
	}
	d, err := r.store.shelf.draft(at, r.chunk)
	if err == nil {
		err = d.keep()
	}
	r.store.said(err)
	r.turn()
	return nil
}

func (r *reader) turn() {
	r.rest = r.chunk.data()
	r.next++
}

// openFar asks the store for as many chunks as are missing in a row.
func (r *reader) openFar() (err error) {
	r.farEnd = r.store.shelf.after(r.object, r.next+1, r.end)
	length := int64(-1)
	if r.farEnd < math.MaxUint32 {
		length = int64(r.farEnd-r.next) * chunkBytes
	}
	r.far, err = r.store.inner.Get(r.ctx, r.name, int64(r.next)*chunkBytes, length)
	return err
}

func (r *reader) closeFar() error {
	if r.far == nil {
		return nil
	}
	err := r.far.Close()
	r.far = nil
	return err
}

// Close implements io.Closer.
func (r *reader) Close() error {
	if r.chunk == nil {
		return nil
	}
	r.chunk.free()
	r.chunk, r.rest, r.left = nil, nil, 0
	return r.closeFar()
}
