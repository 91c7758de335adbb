package deadletters

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// keyedTable is an operator in which a record replaces the earlier record with its key.
type keyedTable struct {
	*physical.Node
	keysOf  jetstream.RecordKeys
	inexact bool // a later record with the same key does not always replace the whole row
}

// watchedKey is a key that a rejected record changes.
type watchedKey struct {
	table      *keyedTable
	superseded bool
}

// keyedTables returns the sources that read a topic with a primary key, and the operators that depend on the order of its
// other sources' rows.
func (r *router) keyedTables(ctx context.Context, name string) (tables []*keyedTable, _ error) {
	flow, err := r.flow(ctx, &r.pipeline.Current)
	if known, ok := r.keyed[name]; ok || err != nil {
		return known, err
	}
	plan, tracer := physical.LoadPlan(flow.Job), lineage.New(flow.Job, lineage.OfResults)
	reorders := audience.Set{} // the output of these operators does not follow the order of the records
	for _, n := range plan.Nodes {
		_, ordered, _ := arrivalKey(n)
		reorders[n.Stored.ID] = ordered || aggregates(n)
	}
	for _, id := range slices.Sorted(slices.Values(r.sources(flow, name))) {
		from, reached := plan.Node(id), flow.Consumers.ClosureWithout(reorders, id)
		for _, n := range plan.Nodes {
			if n != from && !slices.ContainsFunc(flow.Producers[n.Stored.ID], func(id string) bool { return reached[id] }) {
				continue
			}
			table, err := keyedTableOf(tracer, from, n)
			if err != nil {
				return nil, fmt.Errorf("read the key of %s: %w", n.Title(), err)
			}
			if table.keysOf != nil {
				tables = append(tables, table)
			}
		}
	}
	r.keyed[name] = tables
	return tables, nil
}

// keyedTableOf returns a table without keysOf unless the records of a source replace each other in n.
func keyedTableOf(tracer *lineage.Tracer, from, n *physical.Node) (_ *keyedTable, err error) {
	table := &keyedTable{Node: n}
	var names []string
	if from != n {
		key, ordered, wholeRow := arrivalKey(n)
		if !ordered || from.Output(source.Rows).Changelog {
			return table, nil
		}
		in, read := tracer.Inputs(n.Stored.ID)[0], tracer.Output(from.Stored.ID)
		if names = forwardedColumns(read, in.Values(key)); len(names) == 0 {
			table.inexact, table.keysOf = true, func(*connector.Raw) []string { return []string{""} } // any record can have the same key
			return table, nil
		}
		table.inexact = !wholeRow || len(names) < len(key) || projectedFrom(n) != from || in.Rows() != read.Rows()
	}
	table.keysOf, err = topic.RecordKeys(physical.As[source.Config](from.Stored).Options, from.Output(source.Rows).Schema, names...)
	return table, err
}

// arrivalKey reports whether the order in which the rows of a key arrive defines an operator's result, and whether that result is the
// whole last row.
func arrivalKey(n *physical.Node) (key []string, ordered, wholeRow bool) {
	if key := upsertKey(n); len(key) > 0 {
		return key, true, true
	}
	return slices.Concat(n.Key...), registry.FactsOf(n.Stored).FollowsArrival, false
}

// aggregates reports whether an operator combines its input rows into results with keys of their own.
func aggregates(n *physical.Node) bool {
	return len(n.Stored.State) > 0 && len(n.Outputs) > 0 && len(upsertKey(n)) == 0 && (n.Output(0).Changelog || len(n.Output(0).Keys) > 0)
}

// projectedFrom returns the nearest node upstream that is not a projection or a filter, or n if it has not exactly one input.
func projectedFrom(n *physical.Node) *physical.Node {
	for len(n.Producers) == 1 {
		n = n.Producers[0].Node
		if kind := registry.Of(n.Kind).Lineage; kind != registry.Projected && kind != registry.Unchanged {
			break
		}
	}
	return n
}

// upsertKey returns the input columns by which an operator keeps the row that has arrived last, or nil.
func upsertKey(n *physical.Node) []string {
	c := physical.As[sink.Config](n.Stored)
	if c == nil {
		if len(n.Key) == 1 && registry.FactsOf(n.Stored).StoresTable {
			return n.Key[0]
		}
		return nil
	}
	to := lineage.ConnectorOf(n.Stored)
	if key, _ := to.Options["key"].(string); key != "" && (c.Mode == connector.Upsert || to.SinkCapabilities().Upserts) {
		return connector.KeyColumns(key, n.Input(0).Schema)
	}
	return nil
}

func forwardedColumns(from *lineage.Stream, values []string) (names []string) {
	for name, value := range from.Columns {
		if slices.Contains(values, value) {
			names = append(names, name)
		}
	}
	return names
}

// supersededIn returns the IDs of the tables in which later records have replaced this one. It ignores the skipped ones.
func (r *rejectedRecord) supersededIn(tables []*keyedTable, skip []string) (ids []string, _ error) {
	for _, t := range tables {
		has := func(superseded bool) bool {
			return slices.ContainsFunc(r.keys, func(k *watchedKey) bool { return *k == watchedKey{t, superseded} })
		}
		switch {
		case slices.Contains(skip, t.Stored.ID):
		case !r.retained:
			return nil, undeliverable("the topic no longer contains the record, so a later change of its key cannot be ruled out")
		case !has(true):
		case t.inexact:
			return nil, undeliverable("it could overwrite a later row with the same key, or change the order of such rows, in " + t.Title())
		case has(false):
			return nil, undeliverable("the record changes several keys, and later records have superseded only some of them")
		default:
			ids = append(ids, t.Stored.ID)
		}
	}
	return ids, nil
}
