package savepoints

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// probeLimit bounds the check of one source.
const probeLimit = 15 * time.Second

// sinkEffect returns what restoring a savepoint means for the output of a sink or view, or nil for other operators.
func (s *Service) sinkEffect(ctx context.Context, sp *catalog.Savepoint, op *jobgraph.Operator, rewinds bool) *weirv1.RestoredSink {
	c := physical.As[sink.Config](op)
	if c == nil && op.Kind != view.Kind {
		return nil
	}
	out := &weirv1.RestoredSink{Operator: op.ID, Endpoint: endpoint(op)}
	switch {
	case !rewinds:
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_UNAFFECTED, "nothing was written after the savepoint"
	case deadletter.IsSink(op.ID) && s.unwrittenSince(ctx, op, sp):
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_UNAFFECTED, "no dead letter was written after the savepoint"
	case lineage.ConnectorOf(op).SinkCapabilities().Discards:
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_UNAFFECTED, "the sink does not store its output"
	case op.Kind == view.Kind:
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_OVERWRITTEN, "the view is reset to the savepoint and updated from there"
	case c.Overwrites():
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_OVERWRITTEN, "rows are replaced by key; keys that are not written again keep their values"
	default:
		out.Effect, out.Detail = weirv1.RestoredSink_EFFECT_DUPLICATES, "output after the savepoint is written again"
	}
	return out
}

// unwrittenSince reports whether the topic of a sink is known to contain no message that is newer than a savepoint.
func (s *Service) unwrittenSince(ctx context.Context, op *jobgraph.Operator, sp *catalog.Savepoint) bool {
	_, at := pipelines.Connection(op)
	namespace, name, _ := strings.Cut(at.Topic, "/")
	t, ok := s.options.Node.View().Topic(namespace, name)
	if !ok || s.options.Topics == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	standing, _, err := s.options.Topics.Stand(ctx, t)
	return err == nil && time.Unix(0, standing.LastStored).UnixMicro() < sp.Created
}

// endpoint describes the view that an operator stores, or the system and table that it is connected to.
func endpoint(op *jobgraph.Operator) string {
	if v := physical.As[view.Config](op); v != nil {
		return "view " + v.Name
	}
	if table, _ := lineage.ConnectorOf(op).Options["table"].(string); table != "" {
		return pipelines.Endpoint(op) + " " + table
	}
	return pipelines.Endpoint(op)
}

// sourceEffect reports whether a source can still be read from the positions of a savepoint.
func (s *Service) sourceEffect(ctx context.Context, p *catalog.Pipeline, m *snapshot.Manifest, op *jobgraph.Operator, rewinds bool) *weirv1.RestoredSource {
	out := &weirv1.RestoredSource{Operator: op.ID, Endpoint: endpoint(op), Availability: weirv1.RestoredSource_AVAILABILITY_AVAILABLE}
	switch can := lineage.ConnectorOf(op).SourceCapabilities(); {
	case can.Replay == connector.ReplayGenerated:
		out.Detail = "records are generated again"
	case can.Consumes && rewinds:
		out.Availability, out.Detail = weirv1.RestoredSource_AVAILABILITY_LOST, "the source system discards records after they have been checkpointed"
	case !can.DetectsLoss:
		out.Availability, out.Detail = weirv1.RestoredSource_AVAILABILITY_UNKNOWN, "this connector cannot be checked in advance"
	default:
		var lost *connector.DataLost
		switch err := s.probe(ctx, p, m, op); {
		case errors.As(err, &lost):
			out.Availability, out.Detail = weirv1.RestoredSource_AVAILABILITY_LOST, lost.Error()
		case err != nil:
			out.Availability, out.Detail = weirv1.RestoredSource_AVAILABILITY_UNKNOWN, err.Error()
		default:
			out.Detail = "all records after the savepoint are retained"
		}
	}
	return out
}

// probe reads each split from its saved position, so that loss is detected by the same rules as in a job.
func (s *Service) probe(ctx context.Context, p *catalog.Pipeline, m *snapshot.Manifest, op *jobgraph.Operator) error {
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{PipelineUID: p.UID, Once: true}), probeLimit)
	defer cancel()
	var items []snapshot.Item
	for _, ref := range m.Items(op.ID, snapshot.KindSplit) {
		item, err := snapshot.OpenItem(ctx, s.options.Blobs, ref)
		if err != nil {
			return err
		}
		items = append(items, item)
	}
	positions, err := source.SplitPositions(items)
	if err != nil {
		return err
	}
	c, err := physical.Load[source.Config](op)
	if err != nil {
		return err
	}
	rows, err := schema.Parse(op.Outputs[source.Rows])
	if err != nil {
		return err
	}
	src, err := s.options.OpenSource(ctx, c.Connector, c.Options, rows)
	if err != nil {
		return err
	}
	defer src.Close()
	if _, err := src.Splits(ctx); err != nil {
		return err
	}
	if settle := connector.SourceHooksOf(src).Settle; settle != nil {
		maps.Copy(positions, settle(ctx, maps.Clone(positions)))
	}
	for _, split := range slices.Sorted(maps.Keys(positions)) {
		if err := probeSplit(ctx, src, split, positions[split]); err != nil {
			return err
		}
	}
	return nil
}

func probeSplit(ctx context.Context, src connector.Source, split string, at connector.Position) error {
	r, err := src.Open(ctx, connector.Split{ID: split}, at)
	if err != nil {
		return err
	}
	defer r.Close()
	f, err := r.Next(ctx)
	if f.Batch != nil {
		f.Batch.Release()
	}
	switch {
	case f.Skipped != nil:
		return f.Skipped
	case connector.AtEnd(err):
		return nil
	}
	return err
}
