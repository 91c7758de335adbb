package completeness

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// renames contains the successors of the sinks that edits have removed, by operator ID.
type renames map[string][]string

// apply returns some results together with their successors.
func (r renames) apply(ids []string) []string {
	all := slices.Clone(ids)
	for _, id := range ids {
		all = append(all, r[id]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// readRenames returns in.renames, extended by the removed sinks that the tally names. If no stored revision describes such
// a sink, any sink can be its successor.
func (s *Service) readRenames(ctx context.Context, p *catalog.Pipeline, in *inputs) (renames, error) {
	found := renames{}
	maps.Copy(found, in.renames)
	for _, e := range in.tally {
		for _, id := range e.Results {
			if _, known := found[id]; known || in.layout.Has(id) || !strings.HasPrefix(id, planner.SinkID("")) {
				continue
			}
			then, err := s.base.LastGraphWith(ctx, p, id)
			if err != nil {
				return nil, err
			}
			if found[id] = in.layout.sinks; then != nil {
				found[id] = pipelines.RenamedSink(then, in.layout.graph, id)
			}
		}
	}
	return found, nil
}
