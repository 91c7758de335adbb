package deadletters

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/record/connector/topic"
)

// keyedTable is an operator in which a record replaces the earlier record with its key.
type keyedTable struct {
	*physical.Node
	keysOf   jetstream.RecordKeys
	filtered bool // some records do not reach it
}

// watchedKey is a key that a rejected record changes.
type watchedKey struct {
	table      *keyedTable
	superseded bool
}

// keyedTables returns the sources that read a topic with a primary key, and the operators that upsert the rows of its other
// sources.
func (r *router) keyedTables(ctx context.Context, name string) (tables []*keyedTable, _ error) {
	flow, err := r.flow(ctx, &r.pipeline.Current)
	if known, ok := r.keyed[name]; ok || err != nil {
		return known, err
	}
	g, err := r.service.StoredGraph(ctx, r.pipeline.Current.Graph)
	if err != nil {
		return nil, err
	}
	plan, tracer, sources := physical.LoadPlan(g), lineage.New(g, lineage.OfResults), r.sources(flow, name)
	for _, n := range plan.Nodes {
		from, table := projectedFrom(n), &keyedTable{Node: n}
		if !slices.Contains(sources, from.Stored.ID) {
			continue
		}
		var names []string
		if from != n {
			key := upsertKey(n)
			if len(key) == 0 || from.Output(source.Rows).Changelog {
				continue
			}
			in, read := tracer.Inputs(n.Stored.ID)[0], tracer.Output(from.Stored.ID)
			if names, table.filtered = forwardedColumns(read, in.Values(key)), in.Rows() != read.Rows(); len(names) < len(key) {
				continue
			}
		}
		if table.keysOf, err = topic.RecordKeys(physical.As[source.Config](from.Stored).Options, from.Output(source.Rows).Schema, names...); err != nil {
			return nil, fmt.Errorf("read the key of %s: %w", n.Title(), err)
		}
		if table.keysOf != nil {
			tables = append(tables, table)
		}
	}
	r.keyed[name] = tables
	return tables, nil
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
		case t.filtered:
			return nil, undeliverable("it could overwrite a later row with the same key in " + t.Title())
		case has(false):
			return nil, undeliverable("the record changes several keys, and later records have superseded only some of them")
		default:
			ids = append(ids, t.Stored.ID)
		}
	}
	return ids, nil
}
