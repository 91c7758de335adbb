package database

import (
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// SnapshotSharer is a scan that can read the same snapshot as the other scans of a query.
type SnapshotSharer interface {
	// ShareSnapshot is called before any split is opened. The caller has a Scope.
	ShareSnapshot(connector.Caller)
}

// SnapshotLinger is how long a shared snapshot outlasts its scans, for the scans that have yet to start. It is short,
// because those may be waiting for its connection in a pooler, and because it blocks DDL.
const SnapshotLinger = 10 * time.Second

// SnapshotLost returns the error of a scan whose shared snapshot has ended. See connector.Caller for adHoc.
func SnapshotLost(adHoc bool) error {
	if adHoc {
		return connector.Permanentf(nil, "the query has lost its snapshot of the database; run it again")
	}
	return ErrSnapshotLost
}

// SnapshotUsers counts the open scans of a shared snapshot, and ends the snapshot after SnapshotLinger without any.
type SnapshotUsers struct {
	End func() // is called while no scan is open

	mu     sync.Mutex
	scans  int
	linger *time.Timer // set while no scan is open
}

// Add adds to the number of open scans.
func (u *SnapshotUsers) Add(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.linger != nil {
		u.linger.Stop()
	}
	if u.scans, u.linger = u.scans+n, nil; u.scans == 0 {
		u.linger = time.AfterFunc(SnapshotLinger, u.Close)
	}
}

// Close implements connector.Resource.
func (u *SnapshotUsers) Close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.linger != nil {
		u.linger.Stop()
		u.linger = nil
		u.End()
	}
}

// SplitPlacement implements connector.SplitAssigner for a scan. An update can move a row to another split, so all splits require
// the same snapshot, which only the tasks of one process can share.
type SplitPlacement struct {
	OneTask bool // see connector.Scope.Partial
}

// Assign returns the task that reads a split.
func (p SplitPlacement) Assign(split connector.Split, parallelism int) (task int) {
	if !p.OneTask {
		_, _ = fmt.Sscanf(split.ID, "%d/", &task) // Open reports an invalid ID
	}
	return task % parallelism
}

// Restore does nothing.
func (SplitPlacement) Restore([]string) {}

// Excludes returns false.
func (SplitPlacement) Excludes(string) bool { return false }
