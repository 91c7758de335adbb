package backfill

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/watermarklimit"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// WithWatermarksOf returns a copy of a graph that reaches the watermarks of the original pipeline's checkpoint, as a backfill
// does. The caller sets the bounds of its sources.
func WithWatermarksOf(ctx context.Context, blobs blob.Store, g, original *jobgraph.Graph, m *snapshot.Manifest) (limited *jobgraph.Graph, err error) {
	progress, sameTime := &Progress{}, map[string]string{}
	if progress.Sources, err = sourcebound.ProgressIn(ctx, blobs, original, m); err != nil {
		return nil, err
	}
	if progress.watermarks, err = WatermarksIn(ctx, blobs, m); err != nil {
		return nil, err
	}
	if limited, err = g.Clone(); err != nil {
		return nil, err
	}
	for _, o := range limited.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		counterpart := sourcebound.Counterpart(original, o)
		if EventTimeOf(g, o.ID) == EventTimeOf(original, counterpart) {
			sameTime[o.ID] = counterpart
		}
		if err := physical.Edit(o, func(c *source.Config) error {
			c.Until = &source.Until{Source: counterpart, OtherTime: counterpart != sameTime[o.ID]}
			return nil
		}); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	if err := limitWatermarks(limited, original, timedOperators(g, func(id string) string { return sameTime[id] }), nil); err != nil {
		return nil, err
	}
	for o, c := range physical.Nodes[watermarklimit.Config](limited) {
		holdLimit(c, progress)
		o.Config = encode(c)
	}
	return limited, nil
}
