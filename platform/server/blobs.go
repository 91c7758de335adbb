package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/cacheblob"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// probeLimit is how long a store may take to show at the start that it works.
const probeLimit = 15 * time.Second

// remoteInterval is that of checkpoints in a bucket, where each costs requests.
const remoteInterval = 10 * time.Second

// blobsPath is where a controller that has the objects itself hands them to workers
// that do not see its folder, and what is in its cache of a bucket to those that would
// ask that. Deleting is the controllers' own.
const blobsPath = auth.InternalPath + "blobs/"

// objectStore is the object store of a controller or a worker, with the layers on top of it.
type objectStore struct {
	*node
	url    string // the store of the controllers, even if this process accesses it through them
	remote bool   // this process accesses the store over the network

	store  *meterblob.Store // without any cache
	files  *fileblob.Store  // nil unless the store is a directory
	bucket *bucket.Store    // nil unless the store is a bucket
	cache  *cacheblob.Store // nil unless the store is remote and cached
	tier   *tierblob.Store  // adds the checkpoint log; nil unless url is remote
	blobs  blob.Store       // the top layer

	manifests snapshot.ManifestCache
}

// open opens the store at its URL and tests it, so that a misconfigured bucket fails the start instead of a checkpoint.
func (s *objectStore) open(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	var store blob.Store
	if dir, ok := strings.CutPrefix(s.url, folderScheme); ok && filepath.IsAbs(dir) {
		store, err = fileblob.Open(dir) // a path can contain characters that are invalid in a URL
	} else {
		store, err = bloburl.Open(ctx, s.url, bloburl.Options{})
	}
	if err != nil {
		return fmt.Errorf("cannot open the blob store: %w", err)
	}
	// A full store must not prevent the start, because only a running server can free up space in it.
	if err := blob.Probe(ctx, store); err != nil && !errors.Is(err, blob.ErrFull) {
		return errors.Join(fmt.Errorf("the blob store %s is not usable: %w", shownURL(s.url), err), store.Close())
	}
	s.use(store, bloburl.Remote(s.url))
	return nil
}

// use takes ownership of an open store.
func (s *objectStore) use(store blob.Store, remote bool) {
	s.files, _ = store.(*fileblob.Store)
	s.bucket, _ = store.(*bucket.Store)
	s.store = meterblob.New(store)
	s.blobs, s.remote = s.store, remote
	s.shutdown.add(stepObjectStore, s.store.Close)
}

// openCache adds the object cache to a remote store. The cache reads missing objects from origin.
func (s *objectStore) openCache(origin blob.Store) error {
	if !s.remote || s.options.CacheBytes < 0 {
		return nil
	}
	dir, err := blobCacheDir(s.options.DataDir, s.url)
	if err != nil {
		return err
	}
	elastic := s.options.has(RoleWorker) && s.options.CachePercent > 0
	cache, err := cacheblob.Open(origin, dir, cacheblob.Options{Elastic: elastic, MaxBytes: s.options.CacheBytes, Log: s.options.Log.With("part", "cache")})
	if err != nil {
		return err
	}
	if s.cache, s.blobs = cache, cache; elastic {
		s.fitCache(math.MaxInt64)
	}
	return nil
}

// blobNumbers are what this process asks of the store.
func (s *objectStore) blobNumbers() (out metrics.Blobs) {
	for _, n := range s.store.Numbers() {
		o := metrics.BlobOperation{Name: n.Operation, Count: n.Count, Errors: n.Errors, Bytes: n.Bytes, Seconds: n.Seconds, Within: map[float64]uint64{}}
		for class, within := range n.Within {
			o.Within[meterblob.Bounds[class]] = within
		}
		out.Operations = append(out.Operations, o)
	}
	if s.bucket != nil {
		out.Bucket = new(metrics.Bucket)
		out.Bucket.Requests, out.Bucket.Retries = s.bucket.Traffic()
	}
	if s.cache != nil {
		n := s.cache.Numbers()
		out.Cache = &metrics.BlobCache{Hits: n.Hits, Misses: n.Misses, Damaged: n.Damaged, Evicted: n.Evicted, Bytes: n.Bytes}
	}
	return out
}

const folderScheme = "file://"

// checkpointInterval is that of pipelines whose file names none.
func (s *objectStore) checkpointInterval() time.Duration {
	if bloburl.Remote(s.url) {
		return remoteInterval
	}
	return 0
}

// shownURL is a URL without its parameters.
func shownURL(address string) string {
	shown, _, _ := strings.Cut(address, "?")
	return shown
}

// holdArchives stores the archives of tiered topics here. They bypass the cache, from which a backfill would evict all state.
func (s *objectStore) holdArchives(client *natsClient) {
	jetstream.SetArchiveStore(client.conn, s.store)
}

func (s *objectStore) checkAccess() rpc.Check { return rpc.CheckBlobs(s.store, shownURL(s.url)) }
