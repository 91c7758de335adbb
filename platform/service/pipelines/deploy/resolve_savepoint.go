package deploy

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// positionsKeep is the API's name for catalog.PositionsKeep.
const positionsKeep = "keep"

// requestedPositions returns where the sources of a request's savepoint are to start.
func requestedPositions(name string, r *weirv1.ApplyPipelineRequest) (catalog.Positions, error) {
	switch at := r.GetPositions(); {
	case r.GetFromSavepoint() == "" && at != "":
		return "", problem.Hint(problem.Refuse(catalog.ErrInvalid, "cannot apply pipeline %s: --positions requires a savepoint", name), "add --from-savepoint ID, or set the source's start field in the pipeline file")
	case at == positionsKeep || at == "":
		return catalog.PositionsKeep, nil
	case at == string(catalog.PositionsStart), at == string(catalog.PositionsEnd):
		return catalog.Positions(at), nil
	default:
		return "", problem.Hint(problem.Refuse(catalog.ErrInvalid, "apply pipeline %s from savepoint %s: invalid positions %q", name, r.GetFromSavepoint(), at),
			"choose %s, %s or %s", positionsKeep, catalog.PositionsStart, catalog.PositionsEnd)
	}
}

// fromSavepoint returns a definition that continues from a savepoint instead of the existing pipeline's state.
func (s *Service) fromSavepoint(ctx context.Context, d *definition, id string, at catalog.Positions) (*definition, error) {
	sp, ok := s.Catalog().Savepoint(id)
	if !ok || sp.Namespace != d.namespace {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "savepoint %q not found in namespace %s", id, d.namespace), "run weir savepoint list to see the existing savepoints")
	}
	graph, err := s.StoredGraph(ctx, sp.Graph)
	if err != nil {
		return nil, problem.Hint(problem.Refuse(catalog.ErrDamaged, "savepoint %s: cannot read the job graph for revision %d: %w", id, sp.Revision, err), "import an exported copy of the savepoint, or use another savepoint")
	}
	digest := snapshot.Digest(sp.Manifest)
	m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, snapshot.SavepointName(sp.UID, sp.Checkpoint, digest), digest)
	if err != nil {
		return nil, problem.Hint(problem.Refuse(catalog.ErrDamaged, "savepoint %s: %w", id, err), "import an exported copy of the savepoint, or use another savepoint")
	}
	next, err := s.continuing(ctx, *d, graph, revisionOf(s.Catalog(), sp, graph))
	if err != nil {
		return nil, err
	}
	if next.old != nil {
		next.compiled = next.compiled.At(widthOf(next.old))
	}
	next.oldGraph, next.savepoint, next.saved, next.positions = graph, sp, m, at
	return next, nil
}
