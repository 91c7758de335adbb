package cacheblob

import (
	"context"
	"fmt"
	"io"
	"math"
)

// maxWarmChunks limits a request of Warm, which can yield only between requests.
const maxWarmChunks = 64

// Warm fetches the missing chunks of a range. It pauses during a burst of random reads.
func (s *Store) Warm(ctx context.Context, name string, offset, length int64) error {
	o := objectOf(name)
	end := (offset + length + chunkBytes - 1) / chunkBytes
	if offset < 0 || length < 0 || end >= math.MaxUint32 {
		return fmt.Errorf("cannot fetch object %s at offset %d: %w", name, offset, errOffset)
	}
	for next := uint32(offset / chunkBytes); next < uint32(end); next++ {
		if s.shelf.after(o, next, next+1) == next {
			continue // it is here
		}
		if err := s.burst.yield(ctx); err != nil {
			return err
		}
		until := s.shelf.after(o, next+1, uint32(min(end, int64(next)+maxWarmChunks)))
		r, err := s.Get(ctx, name, int64(next)*chunkBytes, int64(until-next)*chunkBytes)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, r)
		if closing := r.Close(); err == nil {
			err = closing
		}
		if err != nil {
			return err
		}
		next = until - 1
	}
	return nil
}
