// Package cacheblob stands before a store that is far away and keeps what went
// through in a folder here, so that a process that starts again on the same
// machine need not fetch it again. It relies on what every store promises:
// objects never change, and names are never given twice. It must not know what
// the bytes mean.
package cacheblob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/blob"
)

// DefaultMaxBytes is how much of the disk the cache takes if nobody says.
const DefaultMaxBytes = 4 << 30

// MinMaxBytes is the least that a cache can work with: a few chunks.
const MinMaxBytes = 4 * chunkBytes

// Options of a cache.
type Options struct {
	MaxBytes int64 // of all its files; 0: DefaultMaxBytes
	// Elastic keeps all files of an earlier process, even beyond MaxBytes, until Resize is called.
	Elastic bool
	Log     *slog.Logger
}

// Numbers are what the cache has done since it was opened, and what it holds.
type Numbers struct {
	Hits, Misses uint64 // chunks that were here, and those that were fetched
	Damaged      uint64 // chunks that were dropped because they were not what was written
	Evicted      uint64 // chunks that had to go for others
	Bytes        int64  // of files that are here now
}

// Store is a blob.Store before another. An object is kept in chunks, each of them
// whole or absent, so that a range of a large object costs no more than itself.
//
// An object that somebody else has deleted from the store may still be read here
// for a while. It is what it was.
type Store struct {
	inner   blob.Store
	shelf   *shelf
	log     *slog.Logger
	fetches chan struct{} // see maxRandomFetches
	burst   missBurst
	// clusterLocks are held during I/O. Unlike with sync.Mutex, waiting for one can be canceled.
	clusterLocks [maxClusterFetches]chan struct{}

	hits, misses, damaged atomic.Uint64
	fullMisses            atomic.Uint64 // see admitEvery
	burstMisses           atomic.Uint64 // see admitInBurstEvery
	clusteredMisses       atomic.Uint64 // see admitClusteredEvery
	refusing              atomic.Bool   // the folder takes nothing, and that was said
}

var _ blob.Store = (*Store)(nil)

// Open puts a cache in a folder before a store. What is in the folder counts, up
// to the limit; of a process that was killed no half chunk is left.
func Open(inner blob.Store, dir string, o Options) (*Store, error) {
	if o.MaxBytes == 0 {
		o.MaxBytes = DefaultMaxBytes
	}
	if o.MaxBytes < MinMaxBytes {
		return nil, fmt.Errorf("the cache size (%d bytes) is too small: at least %d bytes are required", o.MaxBytes, MinMaxBytes)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	shelf, err := openShelf(dir, o.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("cannot open the object cache: %w", err)
	}
	if !o.Elastic {
		shelf.resize(o.MaxBytes)
	}
	s := &Store{inner: inner, shelf: shelf, log: o.Log, fetches: make(chan struct{}, maxRandomFetches)}
	for i := range s.clusterLocks {
		s.clusterLocks[i] = make(chan struct{}, 1)
	}
	return s, nil
}

// MaxBytes returns the capacity of the cache.
func (s *Store) MaxBytes() int64 {
	s.shelf.mu.Lock()
	defer s.shelf.mu.Unlock()
	return s.shelf.max
}

// Resize sets the capacity, and evicts the chunks that exceed it.
func (s *Store) Resize(maxBytes int64) { s.shelf.resize(max(maxBytes, MinMaxBytes)) }

// Numbers tells how the cache does.
func (s *Store) Numbers() Numbers {
	n := Numbers{Hits: s.hits.Load(), Misses: s.misses.Load(), Damaged: s.damaged.Load()}
	n.Bytes, n.Evicted = s.shelf.numbers()
	return n
}

// Put writes to the store, and keeps what it took.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	f := &filling{store: s, object: objectOf(name), source: r, chunk: newChunk()}
	defer f.close()
	info, err := s.inner.Put(ctx, name, f)
	if err == nil && f.ended && f.size == info.SizeBytes {
		f.keep()
	}
	return info, err
}

// Stat asks the store.
func (s *Store) Stat(ctx context.Context, name string) (blob.Info, error) {
	return s.inner.Stat(ctx, name)
}

// List asks the store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return s.inner.List(ctx, prefix)
}

// Delete removes an object here and there.
func (s *Store) Delete(ctx context.Context, name string) error {
	s.Forget(name)
	return s.inner.Delete(ctx, name)
}

// Forget drops what is here of an object, so that it is fetched again: somebody
// who knows what the bytes mean found them wrong.
func (s *Store) Forget(name string) { s.shelf.dropObject(objectOf(name)) }

// Close closes the store behind. What is in the folder stays.
func (s *Store) Close() error {
	s.shelf.limitOpenFiles(0)
	return s.inner.Close()
}

// find reads a chunk that is here; false if it is not, or not what was written.
func (s *Store) find(at place, into *chunk) bool {
	err := s.shelf.read(at, into)
	if err == nil {
		s.hits.Add(1)
		return true
	}
	s.misses.Add(1)
	if !errors.Is(err, errAbsent) {
		s.damaged.Add(1)
		s.shelf.drop(at)
		s.log.Warn("a chunk in the object cache was corrupt and will be fetched again", "file", s.shelf.path(at), "error", err)
	}
	return false
}

// said notes whether the folder took a chunk. The cache is only a help: a disk that
// is full costs fetching, and one line of the log.
func (s *Store) said(err error) {
	switch {
	case errors.Is(err, errNoRoom): // an object larger than the limit: its beginning is here
	case err == nil:
		s.refusing.Store(false)
	case !s.refusing.Swap(true):
		s.log.Warn("the object cache cannot accept new data; uncached data is read from the blob store", "error", err)
	}
}
