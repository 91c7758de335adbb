package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// uidPattern matches the UIDs of pipelines, imported savepoints and topic archives.
var uidPattern = lazyregexp.New(`^(p[0-9]+(-[0-9a-z]+)?|(` + catalog.ImportPrefix + `|` + catalog.ArchivePrefix + `)[0-9a-z]+)$`)

// storeInventory classifies the checkpoints and savepoints in the object store.
type storeInventory struct {
	// garbage contains the UIDs that are not pipelines and have more objects than their savepoints need, and the names
	// of savepoint manifests that the catalog does not name. It contains only objects of UIDs that the catalog knows.
	garbage []string
	// dirty is the set of the UIDs of garbage.
	dirty map[string]bool
	// unknown are the objects of UIDs that the catalog neither contains nor has deleted.
	unknown []prefixUsage
}

type prefixUsage struct {
	prefix         string
	objects, bytes uint64
}

// uidObjects are the objects that belong to one UID.
type uidObjects struct {
	files, savepoints prefixUsage
	manifests         []string // of savepoints
}

func (gc *garbageCollector) listByUID(ctx context.Context) (map[string]*uidObjects, error) {
	byUID := map[string]*uidObjects{}
	for info, err := range gc.objects.blobs.List(ctx, "") {
		if err != nil {
			return nil, fmt.Errorf("list objects: %w", err)
		}
		name, isManifest := strings.CutPrefix(info.Name, snapshot.SavepointPrefix)
		uid, _, isDirectory := strings.Cut(name, "/")
		if !isDirectory || !uidPattern.MatchString(uid) {
			continue
		}
		o := byUID[uid]
		if o == nil {
			o = &uidObjects{files: prefixUsage{prefix: uid + "/"}, savepoints: prefixUsage{prefix: snapshot.SavepointPrefix + uid + "/"}}
			byUID[uid] = o
		}
		usage := &o.files
		if isManifest {
			usage, o.manifests = &o.savepoints, append(o.manifests, info.Name)
		}
		usage.objects, usage.bytes = usage.objects+1, usage.bytes+uint64(info.SizeBytes)
	}
	return byUID, nil
}

// inventory lists the store, then the running imports, and then reads the catalog. In that order, an object that is in
// use always has an owner.
func (gc *garbageCollector) inventory(ctx context.Context) (storeInventory, error) {
	found := storeInventory{dirty: map[string]bool{}}
	byUID, err := gc.listByUID(ctx)
	if err != nil {
		return found, err
	}
	maps.DeleteFunc(byUID, func(uid string, _ *uidObjects) bool {
		return gc.services.savepoints.Importing(uid) || gc.services.backup.Staging(uid)
	})
	view := gc.raft.View()
	saved, named, deleted := map[string]bool{}, map[string]bool{}, deletedUIDs(view)
	for sp := range view.Savepoints() {
		saved[sp.UID], named[savepointName(sp)] = true, true
	}
	for _, uid := range slices.Sorted(maps.Keys(byUID)) {
		o := byUID[uid]
		exists := hasOwner(view, uid)
		if !exists && !saved[uid] && !deleted[uid] {
			found.unknown = append(found.unknown, slices.DeleteFunc([]prefixUsage{o.files, o.savepoints}, func(u prefixUsage) bool { return u.objects == 0 })...)
			continue
		}
		garbage := slices.DeleteFunc(o.manifests, func(name string) bool { return named[name] })
		if !exists {
			needed, err := gc.savedObjects(ctx, view, uid)
			if err != nil {
				return found, err
			}
			if o.files.objects > uint64(len(needed)) {
				garbage = append(garbage, uid)
			}
		}
		found.garbage, found.dirty[uid] = append(found.garbage, garbage...), len(garbage) > 0
	}
	return found, nil
}

// hasOwner reports whether a UID is that of a pipeline or of a topic's archive.
func hasOwner(view *catalog.State, uid string) bool {
	_, ok := view.Pipeline(uid)
	return ok || strings.HasPrefix(uid, catalog.ArchivePrefix) && view.HasArchive(uid)
}

// deletedUIDs returns the UIDs whose deletion the catalog has recorded.
func deletedUIDs(view *catalog.State) map[string]bool {
	deleted := map[string]bool{}
	for uid := range view.Deleted() {
		deleted[uid] = true
	}
	return deleted
}

// savedObjects returns the objects below a UID that savepoints need.
func (gc *garbageCollector) savedObjects(ctx context.Context, view *catalog.State, uid string) (map[string]bool, error) {
	manifests, err := gc.savedManifests(ctx, view, uid)
	needed := map[string]bool{}
	for _, m := range manifests {
		for _, name := range m.Objects() {
			if strings.HasPrefix(name, uid+"/") {
				needed[name] = true
			}
		}
	}
	return needed, err
}
