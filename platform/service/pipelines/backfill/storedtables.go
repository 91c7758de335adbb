package backfill

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A failed pipeline cannot read its CDC sources up to a new snapshot. Its checkpoint contains the rows from which its sinks
// were computed, so the previous query reads those, and the new query reads the database without a bound. See ADR 174.

// StoredTables returns the CDC and view sources whose rows reach the rest of a graph only through an operator that stores them.
func StoredTables(g *jobgraph.Graph) map[string]*source.StoredTable {
	consumers := map[*physical.Node][]*physical.Node{}
	for _, n := range physical.LoadPlan(g).Nodes {
		for _, from := range n.Producers {
			if from.Output == source.Rows && sourcebound.StartsWithSnapshot(from.Node.Stored) {
				consumers[from.Node] = append(consumers[from.Node], n)
			}
		}
	}
	tables := map[string]*source.StoredTable{}
	for from, all := range consumers {
		if table := all[0].Stored; len(all) == 1 && (registry.FactsOf(table).StoresTable || table.Kind == view.MirrorKind) {
			tables[from.Stored.ID] = &source.StoredTable{Operator: table.ID, State: table.State[0].Name}
		}
	}
	return tables
}

// withStoredTables returns a graph from which to copy the previous query.
func withStoredTables(original *jobgraph.Graph, tables map[string]*source.StoredTable) (*jobgraph.Graph, error) {
	if len(tables) == 0 {
		return original, nil
	}
	g, err := original.Clone()
	if err != nil {
		return nil, err
	}
	for _, o := range g.Operators() {
		if tables[o.ID] == nil {
			continue
		}
		if err := physical.Edit(o, func(c *source.Config) error {
			c.Stored, c.SharedLog = tables[o.ID], ""
			return nil
		}); err != nil {
			return nil, fmt.Errorf("source %s: %w", o.ID, err)
		}
	}
	return g, nil
}

// storedCheckpoint returns the checkpoint that a staging graph reads, if it reads one.
func storedCheckpoint(staging *jobgraph.Graph) (source.StoredCheckpoint, bool) {
	for _, c := range physical.Nodes[source.Config](staging) {
		if c.Stored != nil {
			return c.Stored.Checkpoint, true
		}
	}
	return source.StoredCheckpoint{}, false
}

func (s *Service) lastCheckpoint(p *catalog.Pipeline) source.StoredCheckpoint {
	last := p.Job.Last
	if last == nil {
		return source.StoredCheckpoint{}
	}
	return source.StoredCheckpoint{ID: last.ID, Manifest: s.Options.ManifestName(p.UID, *last), Digest: snapshot.Digest(last.Manifest)}
}

// followCheckpoint switches to another manifest of the same checkpoint, such as its copy in the bucket. Any other
// checkpoint prevents the cutover, because the sinks no longer contain the rows that were read.
func (s *Service) followCheckpoint(ctx context.Context, p, old *catalog.Pipeline, staging *jobgraph.Graph, read source.StoredCheckpoint) (waitsFor string, err error) {
	if s.lastCheckpoint(old).ID != read.ID {
		if p.Succeeds.Halted != 0 {
			err = s.halt(ctx, p, true)
		}
		return fmt.Sprintf("the backfill cannot complete, because pipeline %s has continued from checkpoint %d; stop and delete pipeline %s, and apply the file again", old.Name, read.ID, p.Name), err
	}
	progress, err := s.LastProgress(ctx, old)
	if err != nil {
		return "", err
	}
	next, err := holdAt(staging, progress)
	if err != nil {
		return "", err
	}
	return "", s.further(ctx, p, next)
}
