package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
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
	"github.com/weirstream/weir/platform/store/blob/httpblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
)

// probeLimit is how long a store may take to show at the start that it works.
const probeLimit = 15 * time.Second

// remoteInterval is that of checkpoints in a bucket, where each costs requests.
const remoteInterval = 10 * time.Second

// blobsPath is where a controller that has the objects itself hands them to workers
// that do not see its folder, and what is in its cache of a bucket to those that would
// ask that. Deleting is the controllers' own.
const blobsPath = auth.InternalPath + "blobs/"

// openBlobs opens where objects are, and tries it: what is wrong with a bucket
// is said at the start and not by the first checkpoint.
func (s *process) openBlobs(ctx context.Context) error {
	store, distant, err := s.openStore(ctx)
	if err != nil {
		return err
	}
	s.blobFiles, _ = store.(*fileblob.Store)
	s.store = meterblob.New(store)
	s.blobs, s.remoteBlobs = s.store, distant
	s.bucket, _ = store.(*bucket.Store)
	if !distant || s.options.CacheBytes < 0 {
		return nil
	}
	far := blob.Store(s.store)
	if s.bucket != nil && !s.options.has(RoleController) {
		far = &nearManifests{far, s.throughControllers()}
	}
	dir, err := blobCacheDir(s.options.DataDir, s.clusterBlobURL())
	if err != nil {
		return err
	}
	elastic := s.options.has(RoleWorker) && s.options.CachePercent > 0
	cache, err := cacheblob.Open(far, dir, cacheblob.Options{Elastic: elastic, MaxBytes: s.options.CacheBytes, Log: s.options.Log.With("part", "cache")})
	if err != nil {
		return err // Close closes the store
	}
	if s.cache, s.blobs = cache, cache; elastic {
		s.fitCache(math.MaxInt64)
	}
	return nil
}

// openStore opens the store itself, and tells whether it is far away.
func (s *process) openStore(ctx context.Context) (store blob.Store, distant bool, err error) {
	address := s.blobURL()
	if !s.options.has(RoleController) {
		address = s.about.BlobURL
		if !s.reachable(address) {
			return s.openThroughControllers(ctx, address)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	if dir, ok := strings.CutPrefix(address, folderScheme); ok && filepath.IsAbs(dir) {
		store, err = fileblob.Open(dir) // as it stands: a folder's name may have what a URL's may not
	} else {
		store, err = bloburl.Open(ctx, address, bloburl.Options{})
	}
	if err != nil {
		return nil, false, fmt.Errorf("cannot open the blob store: %w", err)
	}
	// A full store must not prevent the start, because only a running server can free up space in it.
	if err := blob.Probe(ctx, store); err != nil && !errors.Is(err, blob.ErrFull) {
		return nil, false, errors.Join(fmt.Errorf("the blob store %s is not usable: %w", shownURL(address), err), store.Close())
	}
	return store, bloburl.Remote(address), nil
}

func (s *process) throughControllers() blob.Store {
	return httpblob.Open(func() string { return s.client.URL() + blobsPath }, s.toControllers)
}

// openThroughControllers opens what only the controllers have.
func (s *process) openThroughControllers(ctx context.Context, address string) (blob.Store, bool, error) {
	far := s.throughControllers()
	if _, err := far.Stat(ctx, "weir-probe/none"); !errors.Is(err, blob.ErrNotFound) {
		return nil, false, fmt.Errorf("cannot access the object store %s, either locally or through the controllers: %w; check that the controllers run the same "+
			"version, or use a shared object store with --blob", shownURL(address), err)
	}
	s.log().Info("the object store's directory is not on this machine; accessing it through the controllers", "store", shownURL(address))
	return far, true, nil
}

// reachable says whether a process that is no controller gets to their objects by itself.
func (s *process) reachable(address string) bool {
	if bloburl.Remote(address) {
		return true
	}
	dir, ok := strings.CutPrefix(address, folderScheme)
	if !ok {
		return false
	}
	mark, err := os.ReadFile(filepath.Join(dir, markName))
	// The controller could not read the private files of another user, such as root.
	return err == nil && string(mark) == s.about.Cluster && ownsFile(filepath.Join(dir, markName))
}

// blobNumbers are what this process asks of the store.
func (s *process) blobNumbers() (out metrics.Blobs) {
	if s.store == nil {
		return out
	}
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

// checkServed tells what workers cost that do not see the folder of objects.
func (s *process) checkServed() rpc.Check {
	return rpc.Check{Name: "objects", Do: func(context.Context) ([]rpc.Finding, error) {
		if s.served == nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "every process accesses the object store directly"}}, nil
		}
		var bytes uint64
		for _, n := range s.served.Numbers() {
			bytes += n.Bytes
		}
		if bytes == 0 {
			return []rpc.Finding{{Severity: rpc.OK, Text: "all workers access " + shownURL(s.blobURL()) + " directly"}}, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("workers without direct access to %s use this controller as a proxy: %d MiB transferred since it started", shownURL(s.blobURL()), bytes>>20),
			Hint: "set --blob to an object storage bucket so that workers can access objects directly"}}, nil
	}}
}

const folderScheme = "file://"

// blobURL names the store of a controller.
func (s *process) blobURL() string {
	if s.options.BlobURL != "" {
		return s.options.BlobURL
	}
	return folderScheme + filepath.Join(s.options.DataDir, "blobs")
}

// clusterBlobURL returns the store that the controllers use, also in a worker.
func (s *process) clusterBlobURL() string { return cmp.Or(s.about.BlobURL, s.blobURL()) }

// blobDir is the store's folder; empty if it is none.
func (s *process) blobDir() string {
	dir, ok := strings.CutPrefix(s.blobURL(), folderScheme)
	if !ok {
		return ""
	}
	return dir
}

// checkpointInterval is that of pipelines whose file names none.
func (s *process) checkpointInterval() time.Duration {
	if bloburl.Remote(s.clusterBlobURL()) {
		return remoteInterval
	}
	return 0
}

// shownURL is a URL without its parameters.
func shownURL(address string) string {
	shown, _, _ := strings.Cut(address, "?")
	return shown
}
