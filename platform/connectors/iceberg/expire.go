package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/failpoint"
)

// maxExpiredSnapshots limits one expiry, which delays the next checkpoint.
const maxExpiredSnapshots = 100

// expiry returns the oldest snapshots that neither their age nor a branch or tag retains, and the change that removes
// them. The change also removes the branches and tags that have exceeded their own maximum age.
func (m *metadata) expiry(retention time.Duration) (expired []table.Snapshot, c table.TableCommit, err error) {
	txn := m.transaction()
	if err := txn.ExpireSnapshots(table.WithOlderThan(retention), table.WithPostCommit(false)); err != nil {
		return nil, c, err
	}
	after, err := txn.StagedTable()
	if err != nil {
		return nil, c, err
	}
	if c, err = txn.TableCommit(); err != nil {
		return nil, c, err
	}
	// A query that started within the retention period can be reading the snapshot that was current at its start.
	var inUse int64
	start := time.Now().Add(-retention).UnixMilli()
	for entry := range m.SnapshotLogs() {
		if entry.TimestampMs <= start {
			inUse = entry.SnapshotID
		}
	}
	expired = slices.DeleteFunc(m.Snapshots(), func(s table.Snapshot) bool { return s.SnapshotID == inUse || after.SnapshotByID(s.SnapshotID) != nil })
	slices.SortStableFunc(expired, func(a, b table.Snapshot) int { return cmp.Compare(a.SequenceNumber, b.SequenceNumber) })
	expired = expired[:min(len(expired), maxExpiredSnapshots)]
	c.Updates = slices.DeleteFunc(c.Updates, func(u table.Update) bool { return u.Action() == table.UpdateRemoveSnapshots })
	for _, s := range expired { // older catalogs accept only one ID per update
		c.Updates = append(c.Updates, table.NewRemoveSnapshotsUpdate([]int64{s.SnapshotID}, false))
	}
	return expired, c, nil
}

// expire removes old snapshots from the table, and then deletes the files that only they referenced. It reports whether
// more snapshots may be due. A failure between the two steps leaves orphan files, but never a damaged table.
func (t *tableStore) expire(ctx context.Context, retention time.Duration) (more bool, err error) {
	m, err := t.catalog.history(ctx)
	if err != nil || strings.EqualFold(m.Properties()["gc.enabled"], "false") {
		return false, err
	}
	expired, c, err := m.expiry(retention)
	if err != nil || len(c.Updates) == 0 {
		return false, err
	}
	// Whatever the response was, only the table shows which snapshots are gone.
	failed := t.catalog.commit(ctx, m, c)
	if more = len(expired) == maxExpiredSnapshots; errors.Is(failed, errConflict) {
		more, failed = true, nil
	}
	if err := failpoint.Hit(failpoint.SinkAckLost); err != nil {
		return false, err
	}
	after, err := t.catalog.history(ctx)
	if err != nil || after.uuid != m.uuid {
		return false, err
	}
	unused, err := t.unusedFiles(ctx, after, slices.DeleteFunc(expired, func(s table.Snapshot) bool { return after.SnapshotByID(s.SnapshotID) != nil }))
	data, manifests := m.folder("data"), m.folder("metadata")
	for _, location := range unused {
		// A file elsewhere was imported, and may belong to another table.
		if strings.HasPrefix(location, data) || strings.HasPrefix(location, manifests) {
			t.files.remove(ctx, location)
		}
	}
	return more, errors.Join(failed, err)
}

// unusedFiles returns the files of expired snapshots that no snapshot of the table references. It does not read all
// remaining snapshots: each either added a file itself, or inherited it through one whose parent is gone. Only a
// cherry-pick or an import adds a file a second time, so cherry-picks and the heads of all refs are read as well.
func (t *tableStore) unusedFiles(ctx context.Context, m *metadata, expired []table.Snapshot) (unused []string, err error) {
	snapshots, remaining, heads := m.Snapshots(), map[int64]bool{}, map[int64]bool{}
	for _, s := range snapshots {
		remaining[s.SnapshotID] = true
	}
	for _, r := range m.Refs() {
		heads[r.SnapshotID] = true
	}
	gone, kept := map[string]apache.ManifestFile{}, map[string]apache.ManifestFile{}
	collect := func(s *table.Snapshot, into map[string]apache.ManifestFile) error {
		manifests, err := t.manifests(ctx, s)
		for _, manifest := range manifests {
			into[manifest.FilePath()] = manifest
		}
		return err
	}
	for i := range expired {
		if err := collect(&expired[i], gone); err != nil {
			return nil, err
		}
		unused = append(unused, expired[i].ManifestList)
	}
	for _, s := range snapshots {
		if s.ParentSnapshotID == nil || !remaining[*s.ParentSnapshotID] || heads[s.SnapshotID] || summaryOf(&s).Properties["source-snapshot-id"] != "" {
			if err := collect(&s, kept); err != nil {
				return nil, err
			}
		}
	}
	files := map[string]bool{}
	for path, manifest := range gone {
		if kept[path] != nil || remaining[manifest.SnapshotID()] {
			continue
		}
		entries, err := t.entries(ctx, manifest)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !remaining[e.SnapshotID()] {
				files[e.DataFile().FilePath()] = true
			}
		}
		unused = append(unused, path)
	}
	for _, manifest := range kept {
		if len(files) == 0 {
			break
		}
		entries, err := t.entries(ctx, manifest)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			delete(files, e.DataFile().FilePath())
		}
	}
	return slices.AppendSeq(unused, maps.Keys(files)), nil
}
