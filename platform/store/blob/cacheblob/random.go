package cacheblob

import (
	"context"
	"errors"
	"io"

	"github.com/weirstream/weir/platform/store/blob"
)

// maxRandomFetches is how many random reads can fetch whole chunks at a time. Further misses request only their own bytes,
// so a burst of them is not limited by bandwidth, and frequently read chunks are the most likely to be cached.
const maxRandomFetches = 4

// admitEvery is the number of misses per fetched chunk once the cache is full. A thrashing cache then downloads only about
// twice as much as no cache.
const admitEvery = 64

// admitInBurstEvery is like admitEvery while a missBurst has priority. It lets a scan start its read-ahead.
const admitInBurstEvery = 16

// maxReadAhead limits the chunks that one miss fetches. It fetches as many as are cached immediately before it, so the
// requests of a scan double in size, while scattered reads fetch single chunks.
const maxReadAhead = 16

// A miss that is blob.Clustered fetches clusterChunks aligned chunks, and concurrent misses in them wait for that request.
// Once the cache is full, one in admitClusteredEvery such misses fetches its own chunk.
const (
	clusterChunks       = 4
	maxClusterFetches   = 64
	admitClusteredEvery = 4
)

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
		switch err := r.fillFromChunk(ctx, b[:n], offset, wait); {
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

func (r *randomReader) fillFromChunk(ctx context.Context, b []byte, offset int64, wait bool) error {
	f, err := r.store.shelf.acquire(place{r.object, uint32(offset / chunkBytes)}, false)
	if err != nil {
		return err
	}
	defer f.Release()
	return f.Fill(ctx, b, headBytes+offset%chunkBytes, wait)
}

// Locate implements blob.Locator.
func (r *randomReader) Locate(offset, length int64) (*blob.SharedFile, int64, error) {
	if offset%chunkBytes+length > chunkBytes {
		return nil, 0, blob.ErrNotCached
	}
	f, err := r.store.shelf.acquire(place{r.object, uint32(offset / chunkBytes)}, true)
	if err == nil {
		r.store.hits.Add(1)
	}
	return f, headBytes + offset%chunkBytes, err
}

func (r *randomReader) fetch(ctx context.Context, b []byte, offset int64) error {
	s := r.store
	s.burst.add()
	size, _ := s.shelf.numbers()
	room, clustered := (s.MaxBytes()-size)/chunkBytes, blob.IsClustered(ctx) && !s.refusing.Load()
	switch {
	case clustered && room > clusterChunks:
		return r.fetchCluster(ctx, b, offset, clusterChunks)
	case clustered && s.clusteredMisses.Add(1)%admitClusteredEvery == 0:
		return r.fetchCluster(ctx, b, offset, 1)
	case room >= 2 || s.fullMisses.Add(1)%admitEvery == 0:
		ahead := s.shelf.precedingRun(place{r.object, uint32(offset / chunkBytes)}, min(room-1, maxReadAhead))
		if scattered := ahead == 0; scattered && s.burst.priority() > 0 && s.burstMisses.Add(1)%admitInBurstEvery != 0 {
			break
		}
		select {
		case s.fetches <- struct{}{}:
			defer func() { <-s.fetches }()
			return r.fetchChunks(ctx, b, offset, offset/chunkBytes, ahead)
		default:
		}
	}
	s.misses.Add(1)
	return blob.RangeRequests{Store: s.inner, Name: r.name}.Fill(ctx, b, offset, true)
}

// fetchCluster fills b through an aligned group of chunks, unless another read has fetched them meanwhile.
func (r *randomReader) fetchCluster(ctx context.Context, b []byte, offset, chunks int64) error {
	cluster := offset / chunkBytes / chunks
	lock := r.store.clusterLocks[(cluster+int64(r.object[0]))%maxClusterFetches]
	select {
	case lock <- struct{}{}:
		defer func() { <-lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if int64(len(b)) <= chunkBytes-offset%chunkBytes && r.fillFromChunk(ctx, b, offset, true) == nil {
		return nil
	}
	return r.fetchChunks(ctx, b, offset, cluster*chunks, chunks)
}

// fetchChunks fills b through the cache, and caches at least a number of chunks. The first one must not start after b.
func (r *randomReader) fetchChunks(ctx context.Context, b []byte, offset, first, chunks int64) error {
	skip := offset - first*chunkBytes
	body, err := r.store.Get(ctx, r.name, first*chunkBytes, max(skip+int64(len(b)), chunks*chunkBytes))
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.CopyN(io.Discard, body, skip); err != nil {
		return err
	}
	if _, err = io.ReadFull(body, b); err == nil {
		_, _ = io.Copy(io.Discard, body) // the read that requires these bytes reports a failure
	}
	return err
}

func (*randomReader) Close() error { return nil }
