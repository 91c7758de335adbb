package rpc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// verifyBytes limits the checkpoints that are read completely. Of the others, only the existence of the objects is checked.
	verifyBytes = 1 << 30
	// verifyTimeout leaves time to report what was not checked.
	verifyTimeout = checkLimit - 3*time.Second
)

// recoveryPoint is a checkpoint or a savepoint that the catalog promises.
type recoveryPoint struct {
	what, hint string
	manifest   string
	digest     catalog.Digest
	latest     bool // a restart would restore it
}

// recoveryPoints lists the latest checkpoints first, then the savepoints, and then the older checkpoints.
func recoveryPoints(view *catalog.State, manifestName func(string, catalog.Checkpoint) string) []recoveryPoint {
	var latest, saved, older []recoveryPoint
	for p := range view.Pipelines("") {
		if p.Job.Last == nil {
			continue
		}
		for i, cp := range append([]catalog.Checkpoint{*p.Job.Last}, p.Job.Retained...) {
			point := recoveryPoint{
				what: fmt.Sprintf("checkpoint %d of pipeline %s", cp.ID, catalog.Key(p.Namespace, p.Name)), manifest: manifestName(p.UID, cp), digest: cp.Manifest, latest: i == 0,
				hint: "restore the objects, or resume from another checkpoint (weir checkpoint list " + p.Name + "), or recompute the state with " +
					"weir pipeline apply FILE --backfill --allow-dropped-state; make sure that no lifecycle rule expires objects in the store",
			}
			if point.latest {
				latest = append(latest, point)
			} else {
				older = append(older, point)
			}
		}
	}
	for sp := range view.Savepoints() {
		saved = append(saved, recoveryPoint{
			what: fmt.Sprintf("savepoint %s of pipeline %s", sp.ID, catalog.Key(sp.Namespace, sp.Pipeline)), digest: sp.Manifest,
			manifest: snapshot.SavepointName(sp.UID, sp.Checkpoint, snapshot.Digest(sp.Manifest)),
			hint:     "restore the objects, or create a new savepoint and delete this one: weir savepoint delete " + sp.ID,
		})
	}
	return slices.Concat(latest, saved, older)
}

// verifier checks recovery points within a budget of bytes.
type verifier struct {
	blobs      blob.Store
	totalBytes func(*snapshot.Manifest) int64
	read       int64
	full       bool // no budget applies
	exists     map[string]bool
}

func (v *verifier) verify(ctx context.Context, point recoveryPoint) error {
	m, err := snapshot.ReadManifest(ctx, v.blobs, point.manifest, snapshot.Digest(point.digest))
	if err != nil {
		return err
	}
	if size := v.totalBytes(m); v.full || point.latest && v.read+size <= verifyBytes {
		v.read += size
		return snapshot.Verify(ctx, v.blobs, m)
	}
	for _, name := range m.Objects() {
		if v.exists[name] {
			continue
		}
		if _, err := v.blobs.Stat(ctx, name); err != nil {
			return err
		}
		v.exists[name] = true
	}
	return nil
}

// CheckCheckpoints verifies the latest checkpoints, and checks that the objects of savepoints and older checkpoints exist. With
// full, it verifies all of them.
func CheckCheckpoints(node *raftmeta.Node, blobs blob.Store, manifestName func(uid string, cp catalog.Checkpoint) string, totalBytes func(*snapshot.Manifest) int64, full bool) Check {
	name, timeout := "checkpoints", verifyTimeout
	if full {
		name, timeout = "stored state", fullCheckLimit-checkLimit
	}
	return Check{Name: name, Full: full, Do: func(ctx context.Context) ([]Finding, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		var found []Finding
		v, points, checked := verifier{blobs: blobs, totalBytes: totalBytes, exists: map[string]bool{}, full: full}, recoveryPoints(node.View(), manifestName), 0
		for _, point := range points {
			err := v.verify(ctx, point)
			if ctx.Err() != nil || len(found) == maxFindingsShown {
				break
			}
			// The objects of a checkpoint are deleted when it has been replaced.
			if checked++; err != nil && slices.ContainsFunc(recoveryPoints(node.View(), manifestName), func(p recoveryPoint) bool { return p.manifest == point.manifest }) {
				found = append(found, Finding{Error, fmt.Sprintf("%s: %v", point.what, err), point.hint})
			}
		}
		if len(found) > 0 {
			return found, nil
		}
		text := fmt.Sprintf("%d checkpoints and savepoints are intact (%d MiB were read)", checked, v.read>>20)
		if checked < len(points) {
			text += fmt.Sprintf("; %d more were not checked, because the check is limited to %s", len(points)-checked, timeout)
		}
		return []Finding{{OK, text, ""}}, nil
	}}
}
