// Package sourcebound makes a source read exactly the records that a source of another pipeline, its counterpart, had
// read at a checkpoint. Backfills and shadow runs use it to give two queries the same input.
//
// Name the result of Counterpart in the source's source.Until, and Move that bound to the positions that ProgressIn reads
// from a manifest. The source operator enforces the bound, and reports its arrival in each checkpoint.
package sourcebound

import (
	"context"
	"fmt"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Move sets the bound of a source to the progress of its counterpart.
func Move(c *source.Config, progress map[string]source.Progress) (err error) {
	if c.Until == nil || c.Until.Source == "" {
		return nil
	}
	p := progress[c.Until.Source]
	c.Until.Splits, c.Until.Watermark = p.Splits, p.Watermark
	if c.Until.Lossless {
		c.Until.Loss = p.Loss
	}
	if c.Connector != connectors.Topic {
		return nil
	}
	positions := map[string]connector.Position{}
	c.Until.Splits = map[string]source.Bound{}
	for id, b := range p.Splits {
		positions[id], c.Until.Splits[id] = connector.Position(b.Position), source.Bound{Ended: b.Ended}
	}
	c.Hold, err = jetstream.Hold(positions)
	return err
}

// Counterpart returns the ID of the source of the original graph that reads the same data as o, or an empty string.
func Counterpart(original *jobgraph.Graph, o *jobgraph.Operator) (id string) {
	location := lineage.ConnectorOf(o).Location()
	for _, old := range original.Operators() {
		if old.Kind == source.Kind && lineage.ConnectorOf(old).Location() == location && (id == "" || old.ID == o.ID) {
			id = old.ID
		}
	}
	return id
}

// ProgressIn returns the state of each source of a job graph in a manifest, by operator ID.
func ProgressIn(ctx context.Context, blobs blob.Store, g *jobgraph.Graph, m *snapshot.Manifest) (map[string]source.Progress, error) {
	out := map[string]source.Progress{}
	for _, o := range g.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		items, err := OpenItems(ctx, blobs, m.Items(o.ID, snapshot.KindSplit))
		if err != nil {
			return nil, fmt.Errorf("cannot read the position of source %s: %w", o.ID, err)
		}
		if out[o.ID], err = source.ProgressOf(items); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	return out, nil
}

// OpenItems reads items of a manifest.
func OpenItems(ctx context.Context, blobs blob.Store, refs []snapshot.ItemRef) (items []snapshot.Item, err error) {
	items = make([]snapshot.Item, len(refs))
	for i, ref := range refs {
		if items[i], err = snapshot.OpenItem(ctx, blobs, ref); err != nil {
			return nil, err
		}
	}
	return items, nil
}
