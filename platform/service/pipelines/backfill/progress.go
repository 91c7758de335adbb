package backfill

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// CopyReplayable is like sourcebound.Replayable for the copy that a backfill makes of an operator of the original pipeline.
func CopyReplayable(o *jobgraph.Operator) error {
	if o.Kind != source.Kind {
		return nil
	}
	copied := *o
	if err := stageCopy(&copied, 0); err != nil {
		return err
	}
	return sourcebound.Replayable(&copied)
}

// Progress is the position of a pipeline in its sources, in event time and in processing time.
type Progress struct {
	Sources    map[string]source.Progress // by operator ID
	clocks     map[string][]temporalfilter.Clock
	watermarks map[string]int64
	checkpoint source.StoredCheckpoint
}

// LastProgress returns the position of a pipeline at its last checkpoint.
func (s *Service) LastProgress(ctx context.Context, p *catalog.Pipeline) (*Progress, error) {
	g, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return nil, err
	}
	m, err := s.lastManifest(ctx, p)
	if err != nil {
		return nil, err
	}
	out := &Progress{checkpoint: s.lastCheckpoint(p)}
	if out.Sources, err = sourcebound.ProgressIn(ctx, s.Options.Blobs, g, m); err != nil {
		return nil, err
	}
	if out.watermarks, err = WatermarksIn(ctx, s.Options.Blobs, m); err != nil {
		return nil, err
	}
	out.clocks, err = clocksIn(ctx, s.Options.Blobs, m)
	return out, err
}

// lastManifest returns the manifest of a pipeline's last checkpoint, or an empty one.
func (s *Service) lastManifest(ctx context.Context, p *catalog.Pipeline) (*snapshot.Manifest, error) {
	last := p.Job.Last
	if last == nil {
		return &snapshot.Manifest{}, nil
	}
	m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, s.Options.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
	if errors.Is(err, blob.ErrNotFound) && !s.Lost(p, err) { // later checkpoints have replaced it
		err = fmt.Errorf("%w: %w", err, catalog.ErrStale)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read checkpoint %d of pipeline %s: %w", last.ID, p.Name, err)
	}
	return m, nil
}
