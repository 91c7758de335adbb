package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// leftoverAge is how long an object must have stood without a name in the catalog
// before it is deleted: what is being written gets its name within this, or never.
const leftoverAge = time.Minute

// leftoverEvery is how often all objects are listed; also when something was deleted.
const leftoverEvery = 10 * time.Minute

// maxForgotten limits the UIDs in one catalog command.
const maxForgotten = 1000

// leftovers finds what no sweep of a pipeline does: files of pipelines and
// imports that are gone, manifests of savepoints that never came to be or were deleted.
type leftovers struct {
	gc      *garbageCollector
	clock   func() time.Time
	looked  time.Time
	count   int                  // of savepoints and pipelines then
	since   map[string]time.Time // uid, or name of a manifest -> when it was first seen without an owner
	deleted map[string]time.Time // when each deleted UID was first seen without garbage
	// exclusive is set if the last listing contained no objects of another cluster.
	exclusive bool
}

// due tells whether it is to look though the catalog has not changed.
func (l *leftovers) due() bool {
	now := l.clock()
	for uid := range l.gc.raft.View().Deleted() {
		if now.Sub(l.deleted[uid]) >= leftoverAge {
			return true
		}
	}
	return len(l.since) > 0 || now.Sub(l.looked) >= leftoverEvery
}

// sweep looks once in a while, and deletes.
func (l *leftovers) sweep(ctx context.Context, view *catalog.State) error {
	count := 0
	for range view.Savepoints() {
		count++
	}
	for range view.Pipelines("") {
		count++
	}
	now := l.clock()
	if count >= l.count && !l.due() {
		l.count = count
		return nil
	}
	// A leader that resumes after a pause has not seen what its successor has committed.
	if err := l.gc.raft.Barrier(ctx); err != nil {
		return err
	}
	deleted := deletedUIDs(view)
	found, err := l.gc.inventory(ctx)
	if err != nil {
		return err
	}
	l.looked, l.count, l.exclusive = now, count, len(found.unknown) == 0
	since := map[string]time.Time{}
	for _, name := range found.garbage {
		first, known := l.since[name]
		switch {
		case !known:
			since[name] = now
		case now.Sub(first) < leftoverAge:
			since[name] = first
		case strings.HasPrefix(name, snapshot.SavepointPrefix):
			err = l.gc.deleteUnusedManifest(ctx, name)
		default:
			err = l.gc.sweepGone(ctx, l.gc.raft.View(), name)
		}
		if err != nil {
			return err
		}
	}
	l.since = since
	maps.DeleteFunc(deleted, func(uid string, _ bool) bool { return found.dirty[uid] })
	return l.forget(ctx, deleted, now)
}

// forget drops the records of deleted UIDs that have had no garbage for leftoverAge, by when late writes have arrived.
func (l *leftovers) forget(ctx context.Context, clean map[string]bool, now time.Time) error {
	since, command := map[string]time.Time{}, &catalog.ForgetDeleted{}
	for uid := range clean {
		since[uid] = cmp.Or(l.deleted[uid], now)
		if now.Sub(since[uid]) >= leftoverAge && len(command.UIDs) < maxForgotten {
			command.UIDs = append(command.UIDs, uid)
			delete(since, uid)
		}
	}
	if l.deleted = since; len(command.UIDs) == 0 {
		return nil
	}
	_, err := l.gc.raft.Propose(ctx, command)
	return err
}

func savepointName(sp *catalog.Savepoint) string {
	return snapshot.SavepointName(sp.UID, sp.Checkpoint, snapshot.Digest(sp.Manifest))
}

// deleteUnusedManifest checks the catalog again, because a new savepoint of the same checkpoint has the same manifest.
func (gc *garbageCollector) deleteUnusedManifest(ctx context.Context, name string) error {
	if err := gc.raft.Barrier(ctx); err != nil {
		return err
	}
	for sp := range gc.raft.View().Savepoints() {
		if savepointName(sp) == name {
			return nil
		}
	}
	return gc.objects.blobs.Delete(ctx, name)
}

// savedManifests reads the manifests of the savepoints whose files stand below a uid.
func (gc *garbageCollector) savedManifests(ctx context.Context, view *catalog.State, uid string) ([]*snapshot.Manifest, error) {
	var out []*snapshot.Manifest
	for sp := range view.SavepointsOf(uid) {
		m, err := snapshot.ReadManifest(ctx, gc.objects.blobs, savepointName(sp), snapshot.Digest(sp.Manifest))
		if err != nil {
			return nil, fmt.Errorf("cannot read the manifest of savepoint %s: %w", sp.ID, err)
		}
		out = append(out, m)
	}
	return out, nil
}

// sweepGone removes every object of a pipeline or an import that is gone, less
// those that savepoints need.
func (gc *garbageCollector) sweepGone(ctx context.Context, view *catalog.State, uid string) error {
	if hasOwner(view, uid) {
		return nil
	}
	needed, err := gc.savedObjects(ctx, view, uid)
	if err != nil {
		return err
	}
	return gc.deletePrefix(ctx, uid+"/", needed)
}

// deletePrefix deletes the objects below a prefix, except for the needed ones.
func (gc *garbageCollector) deletePrefix(ctx context.Context, prefix string, needed map[string]bool) error {
	var names []string
	for info, err := range gc.objects.blobs.List(ctx, prefix) {
		if err != nil {
			return err
		}
		if !needed[info.Name] {
			names = append(names, info.Name)
		}
	}
	for _, name := range names {
		if err := gc.objects.blobs.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
