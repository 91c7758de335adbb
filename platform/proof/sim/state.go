package sim

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/blob/wal"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// openStores opens the stores of the variant, and returns the function that closes them after ctx has ended.
func (c *Cluster) openStores(ctx context.Context) (closeAll func() error, err error) {
	// No key stays in memory, so each one is read from a run or from a checkpoint.
	if c.disk, err = backends.OpenDisk(disk.StoreOptions{Dir: filepath.Join(c.o.Dir, "state"), TierBytes: 1, Log: c.o.Log}); err != nil {
		return nil, err
	}
	if !c.variant.directory {
		c.blobs = memblob.New(memblob.Options{})
		return c.disk.Close, nil
	}
	files, err := fileblob.Open(filepath.Join(c.o.Dir, "blobs"))
	if err != nil {
		return nil, errors.Join(err, c.disk.Close())
	}
	log, err := files.AcquireWAL()
	if err != nil {
		return nil, errors.Join(err, files.Close(), c.disk.Close())
	}
	var maintenance error
	c.blobs = files
	c.parts.Go(func() {
		for maintenance == nil && backoff.Sleep(ctx, wal.MaintenanceInterval/5) {
			if c.o.Coverage != nil {
				c.o.Coverage.InWAL.Add(int64(log.Len()))
			}
			maintenance = log.Maintain()
		}
	})
	return func() error { return errors.Join(maintenance, files.Close(), c.disk.Close()) }, nil
}

func (c *Cluster) newState(_ jobgraph.Backend, o state.Options) (state.Backend, error) {
	return backends.Auto(o, c.variant.stateOnDisk, func() (backends.Disk, error) { return c.disk, nil })
}
