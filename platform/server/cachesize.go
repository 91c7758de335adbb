package server

import (
	"cmp"
	"context"
	"math"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/base/diskspace"
	"github.com/weirstream/weir/platform/store/blob/cacheblob"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// cacheSizeInterval is how often the object cache adapts to the free disk space.
const cacheSizeInterval = time.Second

// fitCache sets the capacity of the object cache to its share of the space that other files leave, and returns its size.
// room is that space within the disk limit.
func (s *objectStore) fitCache(room int64) int64 {
	_, free := diskspace.Of(s.options.DataDir)
	share := min(room, free+s.cache.Numbers().Bytes) / 100 * int64(s.options.CachePercent)
	s.cache.Resize(max(share, min(cmp.Or(s.options.CacheBytes, cacheblob.DefaultMaxBytes), room/2)))
	return s.cache.Numbers().Bytes
}

// manageDiskSpace returns the limit for the state store, which then sizes the object cache. Without a limit, it starts a
// goroutine for that.
func (s *objectStore) manageDiskSpace(running context.Context) disk.Limit {
	limit := disk.Limit{Dir: s.options.DataDir, Bytes: s.options.DiskBytes}
	switch {
	case s.cache == nil || !s.options.has(RoleWorker):
	case limit.Bytes > 0:
		limit.CacheDir, limit.FitCache = filepath.Join(limit.Dir, "cache", "blobs"), s.fitCache
	case s.options.CachePercent > 0:
		s.tasks.Go(func() {
			for ticks := time.Tick(cacheSizeInterval); ; s.fitCache(math.MaxInt64) {
				select {
				case <-running.Done():
					return
				case <-ticks:
				}
			}
		})
	}
	return limit
}
