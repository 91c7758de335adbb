package backfill

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/engine/operator/window/watermarklimit"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// timedOperator is an operator whose state may depend on the event time of the original pipeline's sources.
type timedOperator struct {
	id, kind string
	rows     string   // the lineage of its output
	sources  []string // the IDs of those sources, sorted
	upstream []string // the IDs of all operators that it depends on
	delayed  bool     // an interval join upstream holds its watermark back
}

// timedOperators returns the timed operators of a graph. counterpart maps a source to that of the original pipeline.
func timedOperators(g *jobgraph.Graph, counterpart func(id string) string) (all []timedOperator) {
	hasEventTime := map[string]bool{}
	for _, region := range g.Regions() {
		for id := range registry.NewWatermarkTracker(g, region, 0).Sources {
			hasEventTime[id] = true
		}
	}
	traced := lineage.New(g, lineage.OfState)
	for _, o := range twophase.Merge(g).Operators() {
		if !registry.FactsOf(o).UsesWatermark {
			continue
		}
		t := timedOperator{id: o.ID, kind: o.Kind, rows: traced.Output(o.ID).Rows()}
		for _, u := range traced.Upstream(o.ID)[1:] {
			t.upstream, t.delayed = append(t.upstream, u.ID), t.delayed || registry.FactsOf(u).DelaysWatermark
			if hasEventTime[u.ID] && counterpart(u.ID) != "" {
				t.sources = append(t.sources, counterpart(u.ID))
			}
		}
		if t.sources = slices.Compact(slices.Sorted(slices.Values(t.sources))); len(t.sources) > 0 {
			all = append(all, t)
		}
	}
	return all
}

// EventTimeOf identifies how a source computes event times. It is empty for the timestamps of the records.
func EventTimeOf(g *jobgraph.Graph, id string) string {
	_, o, ok := g.Operator(id)
	if !ok {
		return ""
	}
	switch c := physical.As[source.Config](o); {
	case c == nil:
		return ""
	case c.Declared != nil:
		return c.Declared.Time.String()
	default:
		return c.EventTime
	}
}

func sameSource(id string) string { return id }

// UsesEventTime reports whether a graph has state that may depend on watermarks. Its backfill requires a staging graph.
func UsesEventTime(g *jobgraph.Graph) bool { return len(timedOperators(g, sameSource)) > 0 }

func newLimit(t timedOperator, originals []timedOperator) watermarklimit.Config {
	c := watermarklimit.Config{Sources: t.sources, Delayed: t.delayed}
	for _, old := range originals {
		switch {
		case !slices.Equal(old.sources, t.sources):
		case old.kind == t.kind && old.rows == t.rows && (c.Same == "" || old.id == t.id):
			c.Same = old.id
		case old.delayed:
		case old.kind == t.kind:
			c.Similar = slices.Insert(c.Similar, 0, old.id)
		default:
			c.Similar = append(c.Similar, old.id)
		}
	}
	return c
}

// holdLimit sets a limit from the progress of the original pipeline.
func holdLimit(c *watermarklimit.Config, progress *Progress) {
	if c.Limit, c.Advance = progress.watermarks[c.Same]; c.Advance {
		return
	}
	c.Advance, c.Limit = !c.Delayed, element.MaxTime // only the same operator has the same delay
	for _, id := range c.Similar {
		if w, ok := progress.watermarks[id]; ok {
			c.Limit = w
			return
		}
	}
	for _, id := range c.Sources {
		c.Limit = min(c.Limit, progress.Sources[id].Watermark)
	}
}

// limitWatermarks places watermark limits before the timed operators of a staging graph. added are those of the new
// graph. The others are copies, and those of keepLate accept all rows.
func limitWatermarks(staging, original *jobgraph.Graph, added []timedOperator, keepLate []string) error {
	originals := timedOperators(original, sameSource)
	limits, idle := map[string]watermarklimit.Config{}, map[string]bool{}
	awaited := map[string]bool{} // operators that must forward idleness to one that is unchanged
	for _, t := range added {
		limits[t.id] = newLimit(t, originals)
		for _, id := range t.upstream {
			idle[id], awaited[id] = true, awaited[id] || limits[t.id].Same != ""
		}
	}
	var ids []string
	for _, o := range staging.Operators() {
		id, isCopy := originalOf(o.ID)
		for _, t := range originals {
			if isCopy && t.id == id {
				limits[o.ID], awaited[o.ID] = newLimit(t, originals), true
			}
			idle[o.ID] = idle[o.ID] || isCopy && slices.Contains(t.upstream, id)
		}
		if c, ok := limits[o.ID]; ok {
			// An interval join still emits rows behind the watermark, so it must hold back the inputs that it is merged with.
			c.StayActive = registry.FactsOf(o).DelaysWatermark && !awaited[o.ID]
			c.OnlyWhenIdle = isCopy && slices.Contains(keepLate, id)
			limits[o.ID], ids = c, append(ids, o.ID)
		}
		if o.Kind == source.Kind && idle[o.ID] {
			if err := physical.Edit(o, func(c *source.Config) error {
				c.Until.Idle = !c.Until.OtherTime
				return nil
			}); err != nil {
				return fmt.Errorf("source %s: %w", o.ID, err)
			}
		}
	}
	for i, id := range ids {
		precede(staging, id, jobgraph.Operator{ID: "watermark." + strconv.Itoa(i), Kind: watermarklimit.Kind, Config: encode(limits[id])})
	}
	return nil
}

// WatermarksIn returns the watermarks that the operators of a manifest have reached, by operator ID. It omits the
// operators whose input has ended.
func WatermarksIn(ctx context.Context, blobs blob.Store, m *snapshot.Manifest) (map[string]int64, error) {
	out := map[string]int64{}
	for _, o := range m.Operators {
		items, err := sourcebound.OpenItems(ctx, blobs, m.Items(o.Operator, trigger.ItemWatermark))
		var w *trigger.Watermark
		if err == nil {
			w, err = trigger.NewWatermark(1, items)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the watermark of operator %s: %w", o.Operator, err)
		}
		if len(items) > 0 && w.Passed() != element.MaxTime {
			out[o.Operator] = w.Passed()
		}
	}
	return out, nil
}
