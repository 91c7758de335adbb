package deploy

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// timingOf identifies the watermarks at which some operators emit their rows, as a sorted set. It is empty if none of
// them uses time. Filters, keys and aggregates are part of it only where the rows themselves decide that watermark.
func timingOf(g *jobgraph.Graph, t *lineage.Tracer, operators []*jobgraph.Operator) (timing []string) {
	for _, o := range operators {
		add := func(parts ...any) {
			var clocks []string
			for _, id := range t.Output(o.ID).Sources {
				_, from, _ := g.Operator(id)
				clocks = append(clocks, lineage.ConnectorOf(from).Location()+backfill.EventTimeOf(g, id))
			}
			timing = append(timing, lineage.Fingerprint(slices.Compact(slices.Sorted(slices.Values(clocks))), parts))
		}
		facts := registry.FactsOf(o)
		for _, settings := range facts.Timing {
			add(settings...)
		}
		if facts.TimedByRows {
			add(t.Output(o.ID).Rows())
		}
	}
	slices.Sort(timing)
	return slices.Compact(timing)
}

// watermarkChanges reports whether an edit changes the watermark of a source, and with it the late rows of a result.
func (p *plan) watermarkChanges(r *result) bool {
	watermarkOf := func(o *jobgraph.Operator) string {
		c := cmp.Or(physical.As[source.Config](o), &source.Config{})
		d := cmp.Or(c.Declared, &source.Declared{})
		return lineage.Fingerprint(d.Time, d.Watermark, c.LatenessMs)
	}
	return len(r.timing) > 0 && slices.ContainsFunc(r.upstream, func(o *jobgraph.Operator) bool {
		_, old, ok := p.oldGraph.Operator(o.ID)
		return ok && o.Kind == source.Kind && watermarkOf(old) != watermarkOf(o)
	})
}
