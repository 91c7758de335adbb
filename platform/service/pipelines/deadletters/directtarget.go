package deadletters

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const errMirrored = undeliverable("the rows of a mirror cannot be replayed")

// target is the operator of the current revision that receives a direct replay.
type target struct {
	operator    string
	parallelism int
	partitioned bool     // only the task that rejected the row can process it
	columns     []string // that the dead letter must contain
	skip        []string // see deadletter.Letter
	keyed       bool
	err         error
}

func (r *router) target(ctx context.Context, l *letter) (target, error) {
	then, err := r.flowOf(ctx, l)
	switch {
	case err != nil:
		return target{}, err
	case then == nil:
		return target{}, undeliverable("the revision that rejected the record is no longer stored")
	case l.decoded && l.value == nil, len(l.key)+len(l.value) > replayBytes:
		return target{}, undeliverable("the record is too large")
	}
	key := fmt.Sprintf("%p%q%t", then, l.storedOperator(), l.decoded)
	to, known := r.targets[key]
	if !known {
		if to.err = r.findTarget(ctx, l, then, &to); len(r.targets) < maxCachedRoutes {
			r.targets[key] = to
		}
	}
	if to.err != nil || !l.decoded {
		return to, to.err
	}
	var row map[string]json.RawMessage
	_ = json.Unmarshal(l.value, &row) // other values have no columns
	for _, name := range to.columns {
		if row[name] == nil {
			return to, undeliverable("the dead letter does not contain column " + name)
		}
	}
	return to, nil
}

func (r *router) findTarget(ctx context.Context, l *letter, then *audience.Graph, to *target) error {
	now := r.flows[r.pipeline.Current.Graph]
	if to.operator = successor(then, now, l.operator); to.operator == "" {
		return undeliverable("an edit has removed the operator that rejected the record, or has changed its input")
	}
	plan := physical.LoadPlan(now.Job)
	n := plan.Node(to.operator)
	stage, _, _ := now.Job.Operator(to.operator)
	to.parallelism = now.Job.Stages[stage].Parallelism
	switch kind := registry.Of(n.Kind); {
	case n.Kind == source.Kind && l.decoded:
		return undeliverable("the source rejected the row after decoding it, so the dead letter does not contain the original record")
	case n.Kind == source.Kind:
		found, err := r.route(ctx, sourcePrefix+l.operator, []*letter{l}, nil)
		if to.skip = found.skip; err != nil {
			return err
		}
		if to.keyed = n.Output(source.Rows).Changelog; to.keyed {
			return nil
		}
	case n.Kind == sink.Kind && n.Input(0).Schema.Equal(mirror.Events):
		return errMirrored
	case n.Kind == sink.Kind:
		to.columns, to.keyed = n.Input(0).Schema.Names(), n.Input(0).Changelog || len(upsertKey(n)) > 0
		return nil
	case !l.decoded || len(n.Inputs) != 1 || kind.StatefulFunctions || !kind.UserState && !registry.FactsOf(n.Stored).Projection:
		return undeliverable(fmt.Sprintf("operator %s can have processed a part of the row", n.Title()))
	case n.Input(0).Changelog:
		return undeliverable("the row belongs to an updating stream, so a later change cannot be ruled out")
	default:
		to.columns = n.Input(0).Schema.Names()
		to.partitioned = slices.ContainsFunc(now.Job.Edges, func(e jobgraph.Edge) bool { return e.To == stage && e.Partitioning != jobgraph.Rebalance })
	}
	return checkAppends(plan, now, to)
}

// checkAppends returns an error if the target's append-only rows replace each other downstream, where nothing tracks their keys.
func checkAppends(plan *physical.Plan, flow *audience.Graph, to *target) error {
	excluded, needed := audience.Set{}, flow.Needed(to.skip)
	for _, n := range plan.Nodes {
		_, ordered, _ := arrivalKey(n)
		excluded[n.Stored.ID] = !needed[n.Stored.ID] || aggregates(n) && !ordered
	}
	for id := range flow.Consumers.ClosureWithout(excluded, flow.Consumers[to.operator]...) {
		n := plan.Node(id)
		if _, ordered, _ := arrivalKey(n); ordered {
			return undeliverable("it could overwrite a later row with the same key, or change the order of such rows, in " + n.Title() + ", because the source has no primary key")
		}
	}
	return nil
}

// successor returns the current ID of an operator, or an empty string. An edit changes the ID of a SQL projection, which
// is then identified by the rows that it reads and the results that it feeds.
func successor(then, now *audience.Graph, id string) string {
	old := then.Operators[id]
	if o := now.Operators[id]; o != nil && o.Kind == old.Kind {
		return id
	}
	if renamed := pipelines.RenamedSink(then.Job, now.Job, id); len(renamed) == 1 {
		return renamed[0]
	}
	if !registry.FactsOf(old).Projection {
		return ""
	}
	resultsOf := func(g *audience.Graph, id string) audience.Set {
		found := g.Consumers.Closure(id)
		maps.DeleteFunc(found, func(id string, _ bool) bool {
			return len(g.Consumers[id]) > 0 || then.Operators[id] == nil || now.Operators[id] == nil
		})
		return found
	}
	input, results := lineage.New(then.Job, lineage.OfResults).Inputs(id)[0], resultsOf(then, id)
	candidates := func(g, other *audience.Graph) (ids []string) {
		tracer := lineage.New(g.Job, lineage.OfResults)
		for id, o := range g.Operators {
			if other.Operators[id] == nil && o.Kind == old.Kind && maps.Equal(resultsOf(g, id), results) && contains(input, tracer.Inputs(id)[0]) {
				ids = append(ids, id)
			}
		}
		return ids
	}
	if ids := candidates(now, then); len(results) > 0 && len(ids) == 1 && len(candidates(then, now)) == 1 {
		return ids[0]
	}
	return ""
}

// contains reports whether a stream has the same rows as another, and all its columns.
func contains(s, part *lineage.Stream) bool {
	for name, value := range part.Columns {
		if s.Columns[name] != value {
			return false
		}
	}
	return s.Rows() == part.Rows()
}
