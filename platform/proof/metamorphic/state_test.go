package metamorphic

import (
	"encoding/json"
	"path"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// checkViewKeys requires that a view has a key if the manual promises one. Otherwise, it would reject lookups.
func (r *workerRun) checkViewKeys() *failure {
	for o, config := range physical.Nodes[view.Config](r.graph) {
		for i, q := range r.c.Queries {
			if config.Name == names.Output(i) && config.Counted && r.c.Options.Mode == scenario.Streaming && len(r.c.ProvenKey(q.Relation)) > 0 {
				return failf("view without a key", "%s", o.ID)
			}
		}
	}
	return nil
}

// checkStateIsBounded requires that operators which the watermark bounds have no state after their last window, and that
// all state expires if the TTL applies to all of it.
func (r *workerRun) checkStateIsBounded() *failure {
	if r.c.Options.TTL == scenario.LongTTL {
		return r.requireNoState("state without a TTL", func(o *jobgraph.Operator) bool { return physical.ExternalOf(o) != registry.Endpoint })
	}
	return r.requireNoState("state remains", func(o *jobgraph.Operator) bool {
		var config struct {
			Closes            any
			Within, Preceding int64
			Rows, Live        bool
		}
		json.Unmarshal(o.Config, &config)
		return r.c.Options.Sentinels && (slices.Contains([]string{windowagg.Kind, sessionagg.Kind, equijoin.IntervalKind}, o.Kind) ||
			config.Closes != nil || config.Within > 0 || o.Kind == over.Kind && config.Preceding > 0 && !config.Rows && !config.Live)
	})
}

// deleteAllRows empties the updating table, and requires that the operators which read only that table have no state.
func (r *workerRun) deleteAllRows() *failure {
	if slices.ContainsFunc(r.c.Queries, func(q scenario.Query) bool { return q.Relation.Contains((*model.Relation).IsGlobal) }) {
		return nil
	}
	for _, row := range slices.Clone(r.contents[scenario.UpdatingTable].Rows) {
		r.publish([]model.Event{{Table: scenario.UpdatingTable, Row: row, Delete: true}})
	}
	tracer := lineage.New(r.graph, lineage.OfResults)
	return r.settle(func() *failure {
		return r.requireNoState("state remains without rows", func(o *jobgraph.Operator) bool {
			return !slices.ContainsFunc(tracer.Upstream(o.ID), func(u *jobgraph.Operator) bool {
				topic, _ := lineage.ConnectorOf(u).Options["topic"].(string)
				return u.Kind == source.Kind && path.Base(topic) != names.Input(scenario.UpdatingTable)
			})
		})
	})
}

// requireNoState fails if one of the selected operators has an entry without an expiry time in the last checkpoint.
func (r *workerRun) requireNoState(symptom string, selected func(*jobgraph.Operator) bool) *failure {
	for _, o := range r.graph.Operators() {
		if len(o.State) == 0 || o.Kind == source.Kind || o.Kind == sink.Kind || !selected(o) {
			continue
		}
		entries := entryCounter{}
		if err := snapshot.Restore(r.t.Context(), r.Blobs, r.Last, o.ID, snapshot.AllGroups(), entries); err != nil || len(entries) > 0 {
			return failf(symptom+" in "+o.Kind, "%s has the entries %v (error: %v)", o.ID, entries, err)
		}
	}
	return nil
}

// entryCounter counts the entries that never expire, by state.
type entryCounter map[string]int

func (c entryCounter) Load(e state.Entry) error {
	// Besides its rows, a queue of external calls stores a counter for each partition.
	if isCounter := e.State == "queue" && len(e.Sub) != 8; e.Expires == 0 && !isCounter {
		c[e.State]++
	}
	return nil
}
