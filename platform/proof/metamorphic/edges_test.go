package metamorphic

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/changelog/retractioncheck"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// edge is one input of an operator, over all of its tasks.
type edge struct {
	operator, columns string
	input             int
}

type edgeChange struct {
	edge
	change
}

// edgeRows is the rows that have passed a retract stream.
type edgeRows struct {
	counts map[string]int
	key    []int             // unique columns, or nil
	keyOf  map[string]string // by row
	// signedZero is set if a retraction must also repeat the sign of zero.
	signedZero bool
}

// edgeChecker checks that no batch selects a row twice, that watermarks do not go back within an attempt, and that at each
// committed barrier a retract stream has no negative counts and no duplicate keys.
type edgeChecker struct {
	rows map[edge]*edgeRows

	mu      sync.Mutex
	sealed  map[uint64][]edgeChange // by checkpoint
	failure *failure
}

// follow prepares for an attempt. Only the edges of the first graph have a complete history.
func (c *edgeChecker) follow(g *jobgraph.Graph) {
	edges := map[edge]*edgeRows{}
	for stage, o := range g.Operators() {
		for input, columns := range o.Inputs {
			// Until the operator that remembers non-deterministic values, a retraction differs from its row.
			if !carriesUpserts(g, stage.ID, o, input) && !precedesCheck(g, stage.ID, o, input) && !strings.HasPrefix(o.ID, "remembered.") {
				edges[edge{o.ID, columns, input}] = &edgeRows{counts: map[string]int{}, keyOf: map[string]string{}, key: uniqueKey(g, stage.ID, o), signedZero: keepsSignedZero(g, stage.ID, o, input)}
			}
		}
	}
	if c.rows == nil {
		c.rows, c.sealed = edges, map[uint64][]edgeChange{}
	}
	maps.DeleteFunc(c.rows, func(e edge, _ *edgeRows) bool { return edges[e] == nil })
}

// precedesCheck reports whether an input comes straight from a source, or is that of a retraction check. Unmatched deletes
// can occur there.
func precedesCheck(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator, input int) bool {
	return o.Kind == retractioncheck.Kind || anyProducer(g, stage, o, input, func(_ jobgraph.StageID, from *jobgraph.Operator) bool { return from.Kind == source.Kind })
}

// keepsSignedZero reports whether an input has passed only operators that retract a row as they emitted it.
func keepsSignedZero(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator, input int) bool {
	return !anyProducer(g, stage, o, input, func(stage jobgraph.StageID, from *jobgraph.Operator) bool {
		passes := slices.Contains([]string{calc.Kind, changelognormalize.Kind, retractioncheck.Kind, temporalfilter.Kind}, from.Kind)
		return from.Kind != source.Kind && !(passes && keepsSignedZero(g, stage, from, 0))
	})
}

// uniqueKey returns the columns that the planner has proved to be unique in the input of a view.
//
// A barrier overtakes rows that wait for an endpoint. If a key's changes come from several tasks, its new row can then be
// committed before the retraction of the old one. The view itself keeps only the new row.
func uniqueKey(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator) (key []int) {
	var config view.Config
	if o.Kind == view.Kind && json.Unmarshal(o.Config, &config) == nil && !config.Counted && (!config.Unordered || !awaitsEndpoint(g, stage, o)) {
		for _, name := range o.Key[0] {
			key = append(key, schema.MustParse(o.Inputs[0]).Index(name))
		}
	}
	return key
}

// awaitsEndpoint reports whether an operator or one upstream of it calls an endpoint.
func awaitsEndpoint(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator) bool {
	for input := range o.Upstream {
		if anyProducer(g, stage, o, input, func(stage jobgraph.StageID, from *jobgraph.Operator) bool { return awaitsEndpoint(g, stage, from) }) {
			return true
		}
	}
	return registry.Of(o.Kind).External == registry.Endpoint
}

// carriesUpserts reports whether rows on an input replace each other without retractions.
func carriesUpserts(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator, input int) bool {
	var config struct {
		Mode    connector.Mode
		Options struct{ Key string }

		ForwardsDeletes bool `json:"forwards_deletes"`
	}
	// The operator "last." only computes the non-deterministic columns of such a sink.
	if json.Unmarshal(o.Config, &config); o.Kind == sink.Kind && config.Mode == connector.Upsert || strings.HasPrefix(o.ID, "last.") {
		return true
	}
	return anyProducer(g, stage, o, input, func(stage jobgraph.StageID, from *jobgraph.Operator) bool {
		if json.Unmarshal(from.Config, &config); from.Kind == source.Kind {
			return config.Options.Key != ""
		}
		// The upserts of TO_CHANGELOG and FROM_CHANGELOG can delete a key that is absent.
		if o.Kind == rowkind.Kind && config.ForwardsDeletes || from.Kind == rowkind.Kind && o.Kind == changelognormalize.Kind {
			return true
		}
		return len(from.State) == 0 && carriesUpserts(g, stage, from, 0)
	})
}

// anyProducer reports whether an operator that writes to an input satisfies a condition.
func anyProducer(g *jobgraph.Graph, stage jobgraph.StageID, o *jobgraph.Operator, input int, wanted func(jobgraph.StageID, *jobgraph.Operator) bool) bool {
	port := o.Upstream[input]
	if port.Operator >= 0 {
		return wanted(stage, &g.Stages[stage].Operators[port.Operator])
	}
	return slices.ContainsFunc(g.Edges, func(e jobgraph.Edge) bool {
		return e.To == stage && e.Input == port.Output && wanted(e.From, &g.Stages[e.From].Operators[e.Operator])
	})
}

func (c *edgeChecker) newObserver(o *jobgraph.Operator) runtime.Observer {
	var pending []edgeChange
	watermarks := slices.Repeat([]int64{element.MinTime}, len(o.Inputs))
	return func(input int, e element.Element) {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch e.Kind {
		case element.KindBatch:
			if sel := e.Batch.Sel; len(slices.Compact(slices.Sorted(slices.Values(sel)))) < len(sel) {
				c.failure = failf("repeated row in a selection", "input %d of %s: %v", input, o.ID, sel)
			}
			for _, change := range changesOf(e.Batch) {
				pending = append(pending, edgeChange{edge{o.ID, o.Inputs[input], input}, change})
			}
		case element.KindWatermark:
			if e.Watermark.Time < watermarks[input] {
				c.failure = failf("watermark went back", "input %d of %s: from %d to %d", input, o.ID, watermarks[input], e.Watermark.Time)
			}
			watermarks[input] = e.Watermark.Time
		case element.KindBarrier:
			c.sealed[e.Barrier.ID], pending = append(c.sealed[e.Barrier.ID], pending...), nil
		}
	}
}

// commit adds the rows of a checkpoint and checks all edges. A TTL can retract rows that it has already removed.
func (c *edgeChecker) commit(checkpoint uint64, hasTTL bool) *failure {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ch := range c.sealed[checkpoint] {
		if rows := c.rows[ch.edge]; rows != nil && !hasTTL {
			text := model.Key(ch.Row)
			if rows.signedZero {
				text = model.Text(ch.Row)
			}
			if rows.counts[text]++; ch.Retracts {
				rows.counts[text] -= 2
			}
			if rows.key != nil {
				rows.keyOf[text] = model.Key(ch.Row.Pick(rows.key))
			}
		}
	}
	for e, rows := range c.rows {
		perKey := map[string]int{}
		for row, n := range rows.counts {
			if n < 0 {
				return failf("negative count", "at checkpoint %d, input %d of %s has the count %d for %.400s", checkpoint, e.input, e.operator, n, row)
			}
			if perKey[rows.keyOf[row]] += n; rows.key != nil && perKey[rows.keyOf[row]] > 1 {
				return failf("duplicate key", "at checkpoint %d, %s has several rows with the key %s", checkpoint, e.operator, rows.keyOf[row])
			}
		}
	}
	return c.failure
}
