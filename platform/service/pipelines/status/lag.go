package status

import (
	"context"
	"fmt"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// lagTimeout bounds the requests that measure the lag of a pipeline that is not reading.
const lagTimeout = 2 * time.Second

// addStalledLag fills in the lag of a pipeline that should be reading but is not, so that its
// tasks report none. The lag of its topics is measured from the last checkpoint.
func (s *Service) addStalledLag(ctx context.Context, p *catalog.Pipeline, out *weirv1.PipelineStatus) {
	stalled := p.Job.State == catalog.JobRestarting || p.Job.State == catalog.JobFailed ||
		p.Job.State == catalog.JobStarting && p.Job.Failures > 0 || s.WaitsFor(p) != ""
	if !stalled || p.Desired != catalog.DesiredRunning || out.GetLagRecords() > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	out.LagRecords, _ = s.checkpointLag(ctx, p) // the status already reports why the pipeline is not running
}

func (s *Service) checkpointLag(ctx context.Context, p *catalog.Pipeline) (lag uint64, err error) {
	g, err := s.sharedGraph(ctx, p)
	if err != nil {
		return 0, err
	}
	manifest := &snapshot.Manifest{}
	if last := p.Job.Last; last != nil {
		if manifest, err = snapshot.ReadManifest(ctx, s.Options.Blobs, s.Options.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest)); err != nil {
			return 0, err
		}
	}
	for i := range g.Stages {
		o := &g.Stages[i].Operators[0] // a source heads its stage
		kind, at := pipelines.Connection(o)
		if o.Kind != source.Kind || kind != connectors.Topic {
			continue
		}
		positions, err := s.positions(ctx, manifest, o.ID)
		if err != nil {
			return lag, err
		}
		fromStart := p.Job.Last == nil && p.Job.Base == nil && startsAtEarliest(o)
		if len(positions) == 0 && !fromStart {
			continue
		}
		n, err := s.Options.Topics.Lag(ctx, p.Namespace, strings.TrimPrefix(at.Topic, catalog.Key(p.Namespace, "")), positions)
		if err != nil {
			return lag, err
		}
		lag += n
	}
	return lag, nil
}

// positions returns the positions of a source's unfinished splits.
func (s *Service) positions(ctx context.Context, m *snapshot.Manifest, operator string) (map[string]connector.Position, error) {
	var items []snapshot.Item
	for _, ref := range m.Items(operator, snapshot.KindSplit) {
		item, err := snapshot.OpenItem(ctx, s.Options.Blobs, ref)
		if err != nil {
			return nil, fmt.Errorf("cannot read the position of source %s: %w", operator, err)
		}
		items = append(items, item)
	}
	return source.SplitPositions(items)
}

func startsAtEarliest(o *jobgraph.Operator) bool {
	start := lineage.ConnectorOf(o).Options["start"]
	return start == nil || start == "" || start == "earliest" || start == "start"
}
