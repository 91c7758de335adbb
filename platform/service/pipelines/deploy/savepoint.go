package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planversion"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// positionsKeep is what keeping a savepoint's positions is called at the API.
const positionsKeep = "keep"

// startFrom reads where a pipeline that is applied is to start.
func (s *Service) startFrom(ctx context.Context, p *planned, r *weirv1.ApplyPipelineRequest) (catalog.StartFrom, error) {
	from := catalog.StartFrom{Savepoint: r.GetFromSavepoint(), AllowDuplicates: r.GetAllowDuplicates()}
	what := fmt.Sprintf("apply pipeline %s from savepoint %s", p.File.Name.Value, from.Savepoint)
	switch at := r.GetPositions(); {
	case from.Savepoint == "" && at == "":
		return catalog.StartFrom{}, nil
	case from.Savepoint == "":
		return from, problem.Hint(problem.Refuse(catalog.ErrInvalid, "cannot apply pipeline %s: --positions requires a savepoint", p.File.Name.Value), "add --from-savepoint ID, or set the source's start field in the pipeline file")
	case at == positionsKeep || at == "":
	case at == string(catalog.PositionsStart), at == string(catalog.PositionsEnd):
		from.Positions, p.elsewhere = catalog.Positions(at), true
	default:
		return from, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: invalid positions %q", what, at), "choose %s, %s or %s", positionsKeep, catalog.PositionsStart, catalog.PositionsEnd)
	}
	if err := s.compareWith(ctx, p, from.Savepoint); err != nil {
		return from, err
	}
	if p.old != nil {
		if !pipelines.AtRest(p.old) {
			return from, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the job is %s and must be stopped first", what, p.old.Shown()),
				"run weir pipeline stop %s, which waits until the job has stopped, then retry", p.old.Name)
		}
		if last := p.old.Job.Last; last != nil && p.savepoint.UID == p.old.UID && p.savepoint.Checkpoint == last.ID && from.Positions == catalog.PositionsKeep {
			return catalog.StartFrom{}, nil // it goes on from there by itself
		}
		if p.old.Job.Last != nil && !from.AllowDuplicates {
			return from, problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the pipeline's current state (as of checkpoint %d) would be discarded, and output published after the savepoint would be duplicated", what, p.old.Job.Last.ID),
				"add --allow-duplicates to accept this, or use another pipeline name")
		}
	}
	return from, s.checkPositions(ctx, p, what, from.Positions)
}

// compareWith lets the difference be one to a savepoint instead of the pipeline as it stands.
func (s *Service) compareWith(ctx context.Context, p *planned, id string) error {
	sp, ok := s.Catalog().Savepoint(id)
	if !ok || sp.Namespace != p.namespace {
		return problem.Hint(problem.Refuse(catalog.ErrNotFound, "savepoint %q not found in namespace %s", id, p.namespace), "run weir savepoint list to see the existing savepoints")
	}
	graph, err := s.StoredGraph(ctx, sp.Graph)
	if err != nil {
		return problem.Hint(problem.Refuse(catalog.ErrDamaged, "savepoint %s: cannot read the job graph for revision %d: %w", id, sp.Revision, err), "import an exported copy of the savepoint, or use another savepoint")
	}
	digest := snapshot.Digest(sp.Manifest)
	m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, snapshot.SavepointName(sp.UID, sp.Checkpoint, digest), digest)
	if err != nil {
		return problem.Hint(problem.Refuse(catalog.ErrDamaged, "savepoint %s: %w", id, err), "import an exported copy of the savepoint, or use another savepoint")
	}
	p.savepoint, p.saved, p.oldGraph = sp, m, graph
	file := p.File
	if planversion.Of(graph) != planversion.Of(p.Graph) && !p.replan {
		file, err = s.parseRevision(ctx, p.namespace, p.text, graph, sp.Graph, sp.Spec)
	} else {
		file, err = s.keepAppending(ctx, file, p.text, graph, sp.Spec)
	}
	if err != nil {
		return err
	}
	if err := s.make(ctx, s.Catalog(), p, s.kept(ctx, file, p.text, sp.Graph, sp.Spec)); err != nil {
		return err
	}
	return s.finish(ctx, p)
}

// checkPositions refuses positions that mean nothing here: of topics of another
// cluster, or of one that was made anew since.
func (s *Service) checkPositions(ctx context.Context, p *planned, what string, policy catalog.Positions) error {
	state := s.Catalog()
	for _, o := range p.Graph.Operators() {
		if o.Kind != source.Kind {
			continue
		}
		kind, at := pipelines.Connection(o)
		items := p.saved.Items(o.ID, snapshot.KindSplit)
		switch {
		case len(items) == 0:
			continue // it begins where the file says
		case policy == catalog.PositionsEnd && kind != connectors.Topic:
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: source %s reads %s, which does not support starting from the latest offset", what, o.ID, pipelines.Endpoint(o)), "use --positions %s or %s", positionsKeep, catalog.PositionsStart)
		case policy == catalog.PositionsStart && backfill.IsCDC(o):
			p.warn("to correct views, apply the unchanged file with --backfill when the pipeline is running; to correct a keyed sink, empty its table first", "source %s starts again without reading the changes since the savepoint, so results keep the rows that were deleted in between", p.sourceName(o.ID))
			continue
		case policy != catalog.PositionsKeep || kind != connectors.Topic:
			continue
		}
		if why := s.foreign(ctx, state, p.savepoint, at.Topic, items); why != "" {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: its offsets for topic %s are not valid in this cluster: %s", what, at.Topic, why),
				"--positions start reads each topic from its first record, and --positions end reads only new records; both keep the state")
		}
	}
	return nil
}

// foreign says why positions are of another topic than the one that is there; empty if they are not.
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

// unsaved is the state that a file sink has: rows of the file that is open.
const unsaved = "open file"

// unsavedRows are those that a savepoint holds of sinks which the new graph does not have.
func (p *planned) unsavedRows() []*weirv1.StateChange {
	if p.saved == nil {
		return nil
	}
	var out []*weirv1.StateChange
	for _, o := range p.saved.Operators {
		if len(p.saved.Items(o.Operator, sink.KindWriterState)) == 0 {
			continue
		}
		c := &weirv1.StateChange{Operator: o.Operator, State: unsaved, Was: "rows not yet written to a file", Kind: weirv1.StateChange_KIND_DROPPED}
		if _, now, ok := p.Graph.Operator(o.Operator); ok && now.Kind == sink.Kind {
			c.Kind, c.Now = weirv1.StateChange_KIND_KEPT, c.Was
		}
		out = append(out, c)
	}
	return out
}

// Shape is a state as people read it.
type Shape struct{ Operator, State, Text string }

// Shapes lists the states of a graph, as a difference shows them.
func Shapes(g *jobgraph.Graph) []Shape {
	var out []Shape
	for _, s := range shapes(g) {
		out = append(out, Shape{s.operator, s.name, s.String()})
	}
	return out
}
