package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta"
)

// raftFolder is the subdirectory of the data directory that contains the Raft log.
const raftFolder = "raft"

// Remains describes the catalog in a controller's data directory, which must not be in use.
func Remains(dataDir string) (raftmeta.Remains, error) {
	return raftmeta.Inspect(filepath.Join(dataDir, raftFolder))
}

// Recover makes a controller the only voter after the majority is permanently lost. Its data
// directory must not be in use.
func Recover(dataDir, id string) (raftmeta.Remains, error) {
	remains, err := raftmeta.Recover(filepath.Join(dataDir, raftFolder), id)
	if err == nil {
		err = dirorigin.Adopt(dataDir) // a recovery is a takeover
	}
	return remains, err
}

// RepairStreams is embednats.Repair for a server's data directory.
func RepairStreams(dataDir string, dryRun bool) ([]embednats.Repaired, error) {
	dir, missing := filepath.Join(dataDir, "nats"), missingStreams(dataDir)
	if _, err := os.Stat(dir); err != nil && missing == "" {
		return nil, fmt.Errorf("%s is not the data directory of a server with embedded NATS: %w", dataDir, err)
	}
	lock, err := lockFile(filepath.Join(dataDir, "lock"))
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("%w: %s; stop the server first", err, dataDir)
	} else if err != nil {
		return nil, fmt.Errorf("cannot lock the data directory: %w", err)
	}
	repaired, err := embednats.Repair(dir, dryRun)
	if missing != "" && err == nil {
		repaired = append(repaired, embednats.Repaired{Stream: "all streams", Cause: "the directory " + missing + " is missing"})
		if !dryRun {
			err = durable.MkdirAll(missing, 0o700)
		}
	}
	return repaired, errors.Join(err, unlockFile(lock))
}

// mayReplaceCatalog reports whether err is damage to a catalog of which the other two servers have copies.
func (c *controllerRole) mayReplaceCatalog(err error) bool {
	errno, ofSystem := errors.AsType[syscall.Errno](err)
	return c.options.clustersNATS() && errors.Is(err, raftmeta.ErrDamaged) && (!ofSystem || errno == syscall.EIO || errno == syscall.ENOENT)
}

// retireCatalog moves a damaged catalog away as soon as the server can start without one, like a server with a new disk.
func (c *controllerRole) retireCatalog(ctx context.Context, cause error) error {
	c.log().Error("the catalog is damaged, and will be copied from the other servers", "error", cause)
	if err := c.broker.embedded.AwaitAdmission(ctx); err != nil {
		return errors.Join(cause, err)
	}
	retired, err := os.MkdirTemp(c.options.DataDir, "retired-")
	if err == nil {
		err = os.Rename(filepath.Join(c.options.DataDir, raftFolder), filepath.Join(retired, raftFolder))
	}
	if err != nil {
		return errors.Join(cause, err)
	}
	return errors.Join(durable.SyncDir(retired), durable.SyncDir(c.options.DataDir))
}
