package cacheblob

import (
	"context"
	"errors"
	"io/fs"

	"github.com/weirstream/weir/platform/store/blob"
)

// maxRandomFetches is how many random reads can fetch whole chunks at a time. Further misses request only their own bytes,
// so a burst of them is not limited by bandwidth, and frequently read chunks are the most likely to be cached.
const maxRandomFetches = 4

// admitEvery is the number of misses per fetched chunk once the cache is full. A thrashing cache then downloads only about
// twice as much as no cache.
const admitEvery = 64

// OpenRandom implements blob.RandomOpener.
func (s *Store) OpenRandom(name string) blob.RandomReader {
	return &randomReader{s, name, objectOf(name)}
}

type randomReader struct {
	store  *Store
	name   string
	object object
}

func (r *randomReader) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	for len(b) > 0 {
		n := min(int64(len(b)), chunkBytes-offset%chunkBytes)
		switch err := r.fillFromChunk(b[:n], offset, wait); {
		case err == nil:
			r.store.hits.Add(1)
			b, offset = b[n:], offset+n
		case wait:
			return r.fetch(ctx, b, offset)
		case errors.Is(err, blob.ErrPrefetching):
			return err
		default:
			return blob.ErrNotCached
		}
	}
	return nil
}

func (r *randomReader) fillFromChunk(b []byte, offset int64, wait bool) error {
	shelf, at := r.store.shelf, place{r.object, uint32(offset / chunkBytes)}
	if !shelf.use(at) {
		return errAbsent
	}
	err := blob.FillFromPath(shelf.path(at), b, headBytes+offset%chunkBytes, wait)
	if err != nil && errors.Is(err, fs.ErrNotExist) {
		shelf.drop(at)
	}
	return err
}

func (r *randomReader) fetch(ctx context.Context, b []byte, offset int64) error {
	s := r.store
	if size, _ := s.shelf.numbers(); size+2*chunkBytes <= s.MaxBytes() || s.fullMisses.Add(1)%admitEvery == 0 {
		select {
		case s.fetches <- struct{}{}:
			defer func() { <-s.fetches }()
			return blob.RangeRequests{Store: s, Name: r.name}.Fill(ctx, b, offset, true)
		default:
		}
	}
	s.misses.Add(1)
	return blob.RangeRequests{Store: s.inner, Name: r.name}.Fill(ctx, b, offset, true)
}

func (*randomReader) Close() error { return nil }
