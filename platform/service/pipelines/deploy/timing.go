package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// timingOf identifies the watermarks at which some operators emit their rows, as a sorted set. It is empty if none of
// them uses time. Filters, keys and aggregates are part of it only where the rows themselves decide that watermark.
func timingOf(g *jobgraph.Graph, t *lineage.Tracer, operators []*jobgraph.Operator) (timing []string) {
	for _, o := range operators {
		c := configOf[map[string]any](o)
		add := func(parts ...any) {
			var clocks []string
			for _, id := range t.Output(o.ID).Sources {
				_, from, _ := g.Operator(id)
				clocks = append(clocks, lineage.ConnectorOf(from).Location()+backfill.EventTimeOf(g, id))
			}
			timing = append(timing, lineage.Fingerprint(slices.Compact(slices.Sorted(slices.Values(clocks))), parts))
		}
		if o.Kind == windowagg.Kind || o.Kind == assigner.Kind {
			add(c["window"], c["size"], c["slide"], c["offset"], c["zone"])
		}
		switch {
		case o.Kind == equijoin.IntervalKind && c["join"] == equijoin.Inner:
			add(o.Kind, c["from"], c["to"], c["delay"])
		case slices.Contains([]string{equijoin.IntervalKind, sessionagg.Kind, customwindow.Kind, match.Kind}, o.Kind):
			add(t.Output(o.ID).Rows())
		case o.Kind == windowagg.Kind, o.Kind == temporal.Kind, o.Kind == over.Kind && c["time"] != nil, c["closes"] != nil:
			add(c["delay"], c["emit"])
		}
	}
	slices.Sort(timing)
	return slices.Compact(timing)
}

// watermarkChanges reports whether an edit changes the watermark of a source, and with it the late rows of a result.
func (p *planned) watermarkChanges(r *result) bool {
	watermarkOf := func(o *jobgraph.Operator) string {
		c := configOf[source.Config](o)
		return lineage.Fingerprint(c.Declared, c.LatenessMs)
	}
	return len(r.timing) > 0 && slices.ContainsFunc(r.upstream, func(o *jobgraph.Operator) bool {
		_, old, ok := p.oldGraph.Operator(o.ID)
		return ok && o.Kind == source.Kind && watermarkOf(old) != watermarkOf(o)
	})
}
