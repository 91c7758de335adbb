package backfill

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Replayable returns an error if an operator is a source that cannot be read again from its start.
func Replayable(o *jobgraph.Operator) error {
	c := lineage.ConnectorOf(o)
	switch can := c.SourceCapabilities(); {
	case o.Kind != source.Kind:
	case can.Replay == connector.NoReplay:
		return fmt.Errorf("uses the connector %s, which cannot replay earlier records", c.Kind)
	case IsScan(o) && !IsBounded(o):
		return fmt.Errorf("uses the connector %s in streaming mode, in which it cannot replay earlier records", c.Kind)
	case can.CheckReplay != nil:
		return can.CheckReplay(c.Settings())
	}
	return nil
}

// CopyReplayable is like Replayable for the copy that a backfill makes of an operator of the original pipeline.
func CopyReplayable(o *jobgraph.Operator) error {
	if o.Kind != source.Kind {
		return nil
	}
	copied := *o
	if err := stageCopy(&copied); err != nil {
		return err
	}
	return Replayable(&copied)
}

// IsScan reports whether a source reads the current contents of an external table, or generates rows.
func IsScan(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	replay := c.SourceCapabilities().Replay
	return replay == connector.ReplayScan || replay == connector.ReplayGenerated && c.Kind != connectors.Values
}

// IsCDC reports whether an operator is a source that starts with a snapshot of a table, and then reads its changes.
func IsCDC(o *jobgraph.Operator) bool {
	return lineage.ConnectorOf(o).SourceCapabilities().Replay == connector.ReplaySnapshot
}

// IsBounded reports whether an operator is a source that ends by itself.
func IsBounded(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	kind, err := connectors.Source(c.Kind)
	if err != nil || o.Kind != source.Kind {
		return false
	}
	values, err := kind.Spec.Read(encode(c.Options))
	if err != nil {
		return false
	}
	columns, err := schema.Parse(o.Outputs[source.Rows])
	if err != nil {
		return false
	}
	traits, err := kind.About(values, columns)
	return err == nil && traits.Bounded
}

// historyTimeout bounds the check of one source.
const historyTimeout = 30 * time.Second

// CheckHistory returns a *connector.HistoryError if a source can no longer deliver what another one has read. A process
// that does not connect to external systems leaves that to the workers.
func (s *Service) CheckHistory(ctx context.Context, namespace string, o *jobgraph.Operator, read source.Progress) error {
	var c source.Config
	columns, err := schema.Parse(o.Outputs[source.Rows])
	if err = errors.Join(err, json.Unmarshal(o.Config, &c)); err != nil {
		return err
	}
	retains := connectors.SourceCapabilities(c.Connector).Replay == connector.ReplayLog
	if !retains || len(read.Splits) == 0 || s.Options.OpenSource == nil || !s.Options.Connects && c.Connector != connectors.Topic {
		return nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace}), historyTimeout)
	defer cancel()
	opened, err := s.Options.OpenSource(ctx, c.Connector, c.Options, columns)
	if err != nil {
		return err
	}
	defer func() { _ = opened.Close() }() // nothing was written
	return source.CheckHistory(ctx, opened, read.Splits)
}

// Progress is the position of a pipeline in its sources, in event time and in processing time.
type Progress struct {
	Sources    map[string]source.Progress // by operator ID
	clocks     map[string][]temporalfilter.Clock
	watermarks map[string]int64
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
	out := &Progress{}
	if out.Sources, err = ProgressIn(ctx, s.Options.Blobs, g, m); err != nil {
		return nil, err
	}
	if out.watermarks, err = watermarksIn(ctx, s.Options.Blobs, m); err != nil {
		return nil, err
	}
	out.clocks, err = clocksIn(ctx, s.Options.Blobs, m)
	return out, err
}

// ProgressIn returns the state of each source of a job graph in a manifest, by operator ID.
func ProgressIn(ctx context.Context, blobs blob.Store, g *jobgraph.Graph, m *snapshot.Manifest) (map[string]source.Progress, error) {
	out := map[string]source.Progress{}
	for _, o := range g.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		items, err := openItems(ctx, blobs, m.Items(o.ID, snapshot.KindSplit))
		if err != nil {
			return nil, fmt.Errorf("cannot read the position of source %s: %w", o.ID, err)
		}
		if out[o.ID], err = source.ProgressOf(items); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	return out, nil
}

func openItems(ctx context.Context, blobs blob.Store, refs []snapshot.ItemRef) (items []snapshot.Item, err error) {
	items = make([]snapshot.Item, len(refs))
	for i, ref := range refs {
		if items[i], err = snapshot.OpenItem(ctx, blobs, ref); err != nil {
			return nil, err
		}
	}
	return items, nil
}

// lastManifest returns the manifest of a pipeline's last checkpoint, or an empty one.
func (s *Service) lastManifest(ctx context.Context, p *catalog.Pipeline) (*snapshot.Manifest, error) {
	last := p.Job.Last
	if last == nil {
		return &snapshot.Manifest{}, nil
	}
	m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, s.Options.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
	if err != nil {
		return nil, fmt.Errorf("cannot read checkpoint %d of pipeline %s: %w", last.ID, p.Name, err)
	}
	return m, nil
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
