package pipelines

import (
	"context"
	"encoding/json"
	"fmt"
	"github.com/weirstream/weir/platform/base/problem"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"sync"
)

// Typing is what others hold from Taken until the catalog has the pipeline.
func (s *Service) Typing() sync.Locker { return &s.typing }

// Taken finds another pipeline of the namespace that has what only one may have of a
// graph, a type of stateful functions or a view; empty if none has.
func (s *Service) Taken(ctx context.Context, state *catalog.State, namespace, pipeline string, g *jobgraph.Graph) (other, taken string, err error) {
	if other, taken, err = s.TypeTaken(ctx, state, namespace, pipeline, g); err != nil || other != "" {
		return other, "the functions of type " + taken, err
	}
	other, taken, err = s.ViewTaken(ctx, state, namespace, pipeline, g)
	return other, "the view " + taken, err
}

// Definition returns the stored graph and file of a revision.
func (s *Service) Definition(ctx context.Context, r *catalog.Revision) (graph, file []byte, err error) {
	if graph, err = s.ReadObject(ctx, objects.Graph(r.Graph), r.Graph); err != nil {
		return nil, nil, err
	}
	file, err = s.ReadObject(ctx, objects.File(r.Spec), r.Spec)
	return graph, file, err
}

// KeepDefinition takes what Definition gave elsewhere. The caller holds Naming until the catalog names both.
func (s *Service) KeepDefinition(ctx context.Context, graph, file []byte) error {
	if err := s.Options.Node.RequireFormat(ctx); err != nil {
		return err
	}
	if err := s.PutObject(ctx, objects.Graph(jobgraph.DigestOf(graph)), graph); err != nil {
		return fmt.Errorf("cannot store the job graph: %w", err)
	}
	if err := s.PutObject(ctx, objects.File(jobgraph.DigestOf(file)), file); err != nil {
		return fmt.Errorf("cannot store the pipeline file: %w", err)
	}
	return nil
}

// TopicsOf lists the topics, by namespace/name, that a graph reads and writes.
func TopicsOf(g *jobgraph.Graph) (reads, writes []string) {
	u := GraphUses(g)
	return u.Reads, u.Writes
}

// Reading is where a source stands in a topic.
type Reading struct {
	Topic     string                        // namespace/name
	Positions map[string]connector.Position // by partition
}

// Readings lists where the sources of a graph that read topics stand in a savepoint.
func (s *Service) Readings(ctx context.Context, g *jobgraph.Graph, m *snapshot.Manifest) ([]Reading, error) {
	var out []Reading
	for i := range g.Stages {
		o := &g.Stages[i].Operators[0] // a source heads its stage
		kind, at := Connection(o)
		if o.Kind != source.Kind || kind != connectors.Topic {
			continue
		}
		positions := map[string]connector.Position{}
		for _, ref := range m.Items(o.ID, snapshot.KindSplit) {
			item, err := snapshot.OpenItem(ctx, s.Options.Blobs, ref)
			if err != nil {
				return nil, fmt.Errorf("cannot read the position of source %s: %w", o.ID, err)
			}
			var stored struct {
				Position json.RawMessage `json:"position"`
			}
			if len(item.Data) != 1 || json.Unmarshal(item.Data[0], &stored) != nil {
				return nil, problem.Refuse(catalog.ErrDamaged, "cannot read the position of source %s: split %.50q is invalid", o.ID, item.Key)
			}
			positions[item.Key] = connector.Position(stored.Position)
		}
		if len(positions) > 0 {
			out = append(out, Reading{at.Topic, positions})
		}
	}
	return out, nil
}
