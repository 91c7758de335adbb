package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// startFrom checks that a plan can start from its savepoint, if it has one.
func (s *Service) startFrom(ctx context.Context, p *plan, allowDuplicates bool) (from catalog.StartFrom, found warnings, err error) {
	if p.savepoint == nil {
		return from, nil, nil
	}
	from = catalog.StartFrom{Savepoint: p.savepoint.ID, Positions: p.positions, AllowDuplicates: allowDuplicates}
	what := fmt.Sprintf("apply pipeline %s from savepoint %s", p.name(), from.Savepoint)
	if p.old != nil {
		if !pipelines.AtRest(p.old) {
			return from, nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the job is %s and must be stopped first", what, p.old.Shown()),
				"run weir pipeline stop %s, which waits until the job has stopped, then retry", p.old.Name)
		}
		if last := p.old.Job.Last; last != nil && p.savepoint.UID == p.old.UID && p.savepoint.Checkpoint == last.ID && from.Positions == catalog.PositionsKeep {
			return catalog.StartFrom{}, nil, nil // the pipeline continues from that checkpoint anyway
		}
		if p.old.Job.Last != nil && !from.AllowDuplicates {
			return from, nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the pipeline's current state (as of checkpoint %d) would be discarded, and output published after the savepoint would be duplicated", what, p.old.Job.Last.ID),
				"add --allow-duplicates to accept this, or use another pipeline name")
		}
	}
	found, err = s.checkPositions(ctx, p, what, from.Positions)
	return from, found, err
}

// checkPositions rejects positions in the topics of another cluster, or in a topic that was recreated.
func (s *Service) checkPositions(ctx context.Context, p *plan, what string, policy catalog.Positions) (found warnings, err error) {
	state := s.Catalog()
	for _, o := range p.Graph.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		kind, at := pipelines.Connection(o)
		items := p.saved.Items(o.ID, snapshot.KindSplit)
		switch {
		case len(items) == 0:
			continue // the source starts at its configured position
		case policy == catalog.PositionsEnd && kind != connectors.Topic:
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: source %s reads %s, which does not support starting from the latest offset", what, o.ID, pipelines.Endpoint(o)), "use --positions %s or %s", positionsKeep, catalog.PositionsStart)
		case policy == catalog.PositionsStart && sourcebound.IsCDC(o) && !p.acceptsLoss:
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: source %s would start again without reading the changes since the savepoint, so results would keep the rows that were deleted in between", what, p.sourceName(o.ID)),
				"omit --positions, and run weir pipeline resync if the source then fails with data_lost; or add --allow-dropped-state to accept those rows")
		case policy == catalog.PositionsStart && sourcebound.IsCDC(o):
			found.add("to correct views, apply the unchanged file with --backfill when the pipeline is running; to correct a keyed sink, first empty its table, and resume the pipeline with --accept-data-loss when it fails with data_lost", "source %s starts again without reading the changes since the savepoint, so results keep the rows that were deleted in between", p.sourceName(o.ID))
			continue
		case policy != catalog.PositionsKeep || kind != connectors.Topic:
			continue
		}
		if why := s.foreign(ctx, state, p.savepoint, at.Topic, items); why != "" {
			return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: its offsets for topic %s are not valid in this cluster: %s", what, at.Topic, why),
				"--positions start reads each topic from its first record, and --positions end reads only new records; both keep the state")
		}
	}
	return found, nil
}

// foreign returns the reason why positions do not belong to the existing topic, or an empty string if they do.
func (s *Service) foreign(ctx context.Context, state *catalog.State, sp *catalog.Savepoint, topic string, items []snapshot.ItemRef) string {
	namespace, name, _ := strings.Cut(topic, "/")
	t, ok := state.Topic(namespace, name)
	switch {
	case sp.Cluster != "" && sp.Cluster != state.Settings.ClusterID && (!ok || t.Origin != sp.Cluster):
		return fmt.Sprintf("the savepoint was created in cluster %s, but this cluster is %s", sp.Cluster, state.Settings.ClusterID)
	case !ok:
		return "the topic does not exist"
	}
	for _, item := range items {
		b, err := snapshot.OpenItem(ctx, s.Options.Blobs, item)
		if err != nil {
			return err.Error()
		}
		var stored struct {
			Position struct {
				Incarnation uint64 `json:"incarnation"`
			} `json:"position"`
		}
		if len(b.Data) != 1 || json.Unmarshal(b.Data[0], &stored) != nil {
			return "split " + item.Key + " cannot be read"
		}
		if n := stored.Position.Incarnation; n != t.Incarnation && (t.Begins == nil || n != t.Begins.Incarnation) {
			return fmt.Sprintf("the topic was recreated after the savepoint (incarnation %d, now %d)", n, t.Incarnation)
		}
	}
	return ""
}
