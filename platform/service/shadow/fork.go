package shadow

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// cut is the state of production at a savepoint.
type cut struct {
	*catalog.Savepoint
	graph    *jobgraph.Graph
	manifest *snapshot.Manifest
	progress map[string]source.Progress
}

// takeCut creates a temporary savepoint.
func (r *run) takeCut(ctx context.Context) (*cut, error) {
	created, err := r.service.options.Savepoints.CreateForShadowRun(ctx, r.pipeline, r.id)
	if err != nil {
		return nil, err
	}
	return r.readCut(ctx, created.GetSavepoint().GetId())
}

func (r *run) readCut(ctx context.Context, savepoint string) (*cut, error) {
	pipelines := r.service.options.Pipelines
	sp, ok := pipelines.Catalog().Savepoint(savepoint)
	if !ok || sp.Namespace != r.pipeline.Namespace || sp.Pipeline != r.pipeline.Name {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "savepoint %q of pipeline %s not found", savepoint, r.pipeline.Name),
			"weir savepoint list shows the existing savepoints")
	}
	if sp.Cluster != "" && sp.Cluster != pipelines.Catalog().Settings.ClusterID {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "savepoint %s contains source positions from another cluster", savepoint), "use a savepoint that was taken in this cluster")
	}
	return loadCut(ctx, pipelines.Options.Blobs, sp)
}

func loadCut(ctx context.Context, blobs blob.Store, sp *catalog.Savepoint) (*cut, error) {
	c := &cut{Savepoint: sp}
	encoded, err := blob.ReadRange(ctx, blobs, objects.Graph(sp.Graph), 0, -1)
	if err == nil && sha256.Sum256(encoded) != sp.Graph {
		err = fmt.Errorf("job graph %s: %w", sp.Graph.Short(), catalog.ErrDamaged)
	}
	if err == nil {
		c.graph, err = migrate.DecodeGraph(encoded)
	}
	if at := c.checkpoint(); err == nil {
		c.manifest, err = snapshot.ReadManifest(ctx, blobs, at.Manifest, at.Digest)
	}
	if err == nil {
		c.progress, err = sourcebound.ProgressIn(ctx, blobs, c.graph, c.manifest)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read savepoint %s: %w", sp.ID, err)
	}
	return c, nil
}

func (c *cut) checkpoint() source.StoredCheckpoint {
	digest := snapshot.Digest(c.Manifest)
	return source.StoredCheckpoint{ID: c.Checkpoint, Manifest: snapshot.SavepointName(c.UID, c.Checkpoint, digest), Digest: digest}
}

// deleteSavepoints deletes the temporary savepoints of the runs that have ended.
func (s *Service) deleteSavepoints(ctx context.Context, ended func(id string) bool) {
	s.options.Savepoints.DeleteTemporary(ctx, func(sp *catalog.Savepoint) bool {
		id, ofRun := savepoints.ShadowRun(sp.Label)
		return ofRun && ended(id)
	})
}
