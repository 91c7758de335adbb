package deploy

import (
	"context"
	"slices"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/lineage"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Dependencies names what an operator's output depends on, other than the records that the pipeline has read.
func (s *Service) Dependencies(p *catalog.Pipeline, o *jobgraph.Operator) []string {
	found := dependenciesOf(o)
	if o.Kind == source.Kind && s.rebuiltSince(p, o) {
		found = append(found, "records of source "+o.ID+" that a backfill has replaced")
	}
	return found
}

// SharesDestination reports whether another sink of any pipeline appears to write to the destination of a sink.
func (s *Service) SharesDestination(ctx context.Context, p *catalog.Pipeline, o *jobgraph.Operator) (bool, error) {
	for other := range s.Catalog().Pipelines("") {
		g, err := s.StoredGraph(ctx, other.Current.Graph)
		if err != nil {
			return false, err
		}
		for _, candidate := range g.Operators() {
			if (other.UID != p.UID || candidate.ID != o.ID) && (&result{Operator: o}).sharesDestination(&result{Operator: candidate}) {
				return true, nil
			}
		}
	}
	return false, nil
}

// SameInsert returns a pipeline of a namespace that writes from a source of a script to one of its destinations, or an empty string.
// Otherwise, dropped reports whether a deleted pipeline has appended rows in that way.
func (s *Service) SameInsert(ctx context.Context, namespace, text string) (name string, dropped bool, _ error) {
	p, err := s.planText(ctx, namespace, text)
	if err != nil {
		return "", false, err
	}
	planned := resultsOf(p.Graph)
	for other := range s.Catalog().Pipelines(p.namespace) {
		g, err := s.StoredGraph(ctx, other.Current.Graph)
		if err != nil {
			return "", false, err
		}
		for _, r := range resultsOf(g) {
			if slices.ContainsFunc(planned, func(own *result) bool { return own.sharesDestination(r) && own.sharesSource(r) }) {
				return other.Name, false, nil
			}
		}
	}
	n, ok := s.Catalog().Namespace(p.namespace)
	return "", ok && slices.ContainsFunc(s.AppendedInserts(p.Graph), func(d string) bool { return slices.Contains(n.DroppedInserts, d) }), nil
}

// sharesSource reports whether two results read the same stored data.
func (r *result) sharesSource(other *result) bool {
	return slices.ContainsFunc(r.upstream, func(a *jobgraph.Operator) bool {
		from := lineage.ConnectorOf(a)
		return a.Kind == source.Kind && from.Kind != connectors.Values && slices.ContainsFunc(other.upstream, func(b *jobgraph.Operator) bool {
			to := lineage.ConnectorOf(b)
			return b.Kind == source.Kind && from.Address() == to.Address() && from.Location() == to.Location()
		})
	})
}
