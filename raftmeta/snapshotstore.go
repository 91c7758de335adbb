package raftmeta

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotStore is Raft's file store with the syncs that it lacks. That store syncs the files of a snapshot but not their
// directory entries, so a power failure could lose a snapshot after the log that it replaces has been deleted.
type snapshotStore struct {
	*raft.FileSnapshotStore
	dir string
}

// openSnapshotStore also makes the entries of the Raft log and of dir itself durable, which bbolt does not do.
func openSnapshotStore(dir string, logger hclog.Logger) (*snapshotStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keptImages, logger)
	if err != nil {
		return nil, err
	}
	return &snapshotStore{files, dir}, errors.Join(makePrivate(filepath.Join(dir, "snapshots")), syncDirectory(dir), syncDirectory(filepath.Dir(dir)))
}

// Create implements raft.SnapshotStore. The snapshot's files exist in a temporary directory when the file store returns.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, members, membersIndex, t)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(s.dir, "snapshots", sink.ID()+".tmp")
	if err := errors.Join(makePrivate(dir), syncDirectory(dir)); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return sink, nil
}

// makePrivate removes the permissions that the file store gives to other users. Some file systems have no modes, and the
// parent directory is private, so it ignores a failure to change one.
func makePrivate(dir string) error {
	entries, err := os.ReadDir(dir)
	_ = os.Chmod(dir, 0o700)
	for _, e := range entries {
		if e.Type().IsRegular() {
			_ = os.Chmod(filepath.Join(dir, e.Name()), 0o600)
		}
	}
	return err
}

// syncDirectory makes the entries of a directory durable, on file systems that require and support it.
func syncDirectory(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}
