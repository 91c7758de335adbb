package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// TTL is a state TTL. Each value restricts a case to the queries whose results the manual then specifies.
type TTL string

// The TTLs.
const (
	// UnreachedTTL is longer than a run, so it allows all queries.
	UnreachedTTL TTL = "1 d"
	// ShortTTL passes many times. The queries have no state that it applies to, or are Approximate.
	ShortTTL TTL = "1 s"
	// LongTTL passes only in Age steps. The queries are views whose entire state expires, or a join of generations.
	LongTTL TTL = "3 h"
)

// allows reports whether a stream has a specified result under the case's TTL and idleness.
func (g *generator) allows(s stream) bool {
	if g.c.Options.Quiet && s.Contains(mergesBufferedRows) {
		return false
	}
	switch g.c.Options.TTL {
	case ShortTTL:
		return !s.expires
	case LongTTL:
		return !s.Contains((*model.Relation).IsGlobal)
	}
	return true
}

// mergesBufferedRows reports whether an operation with several inputs reads rows that can wait for the watermark. Such rows
// are late if their input is idle while another has advanced.
func mergesBufferedRows(r *model.Relation) bool {
	buffers := func(in *model.Relation) bool {
		return in.Kind == "SESSION" || in.Has(model.Aggregate, model.Join, model.Exists, model.Subquery, model.AsOf, model.TopN, model.Over, model.Match)
	}
	return (len(r.Inputs) > 1 || r.Op == model.AsOf) && slices.ContainsFunc(r.Inputs, func(in *model.Relation) bool { return in.Contains(buffers) })
}

// mixedLifetimes returns the union of a changelog and an aggregation whose groups have one row each, so that their expiry does
// not change the result.
func (g *generator) mixedLifetimes(depth int) stream {
	left := g.measured(g.scan(g.IntN(2)))
	left = grouped(left, []int{model.ID, model.Group, model.Due}, model.Call{Function: "COUNT", Column: -1})
	left.expires = false
	return g.setOperation("UNION ALL", g.measured(left), g.stream(depth, func(s stream) bool { return s.updating }))
}

// approximate returns an aggregation of an updating table. It is approximate if the table's rows outlive state that they
// have contributed to: after a join with an append-only stream.
func (g *generator) approximate() Query {
	s := g.measured(g.scan(UpdatingTable))
	if g.oneIn(2) {
		p := g.pair(s, g.measured(g.scan(g.IntN(3))))
		s = p.joined(g.joinKind(), model.Apply("=", boolean, p.column(model.Group), p.rightColumn(model.Group)))
	}
	s = grouped(s, []int{model.Group}, model.Call{Function: "SUM", Column: model.ID}, model.Call{Function: "COUNT", Column: -1})
	return Query{Output: ChangelogSink, Relation: s.Relation, Approximate: s.expires}
}

// enrich joins a stream with a table whose rows are exempt from the TTL.
func (g *generator) enrich(depth int) stream {
	s, table := g.stream(depth, nil), UpdatingTable
	if !s.transient {
		table = len(g.c.Tables) - 1
	}
	p := g.pair(s, g.measured(g.scan(table)))
	if p.isTooLarge() || g.c.Tables[table].Form == model.External {
		return stream{}
	}
	out := p.joined(pick(g, "INNER", "LEFT"), g.condition(p)).retracting()
	// The stream's own rows can expire if the bounded table is complete when they arrive.
	o, isBounded := g.c.Options, func(r *model.Relation) bool { return r.Op == model.Values || r.Op == model.Scan && r.Table == table }
	if s.transient || !s.updating && !s.Contains(isBounded) && o.LoadSteps == 0 && o.SinkRows == 0 && o.Memory == "" {
		out.expires, out.transient = s.expires, s.transient
	}
	return out
}

// generations makes the case a join whose input arrives in portions, two thirds of the TTL apart.
func (g *generator) generations(events []model.Event) {
	p := g.pair(g.measured(g.scan(0)), g.measured(g.scan(1)))
	s := p.joined(g.joinKind(), model.Apply("=", boolean, p.column(model.Group), p.rightColumn(model.Group)))
	s.Limit = pick(g, 4, 10) * g.scale
	g.c.Queries, g.c.Options.SinkRows = []Query{{Output: ChangelogSink, Relation: s.Relation}}, 0
	for generation := range slices.Chunk(events, s.Limit) {
		g.c.Steps = append(g.c.Steps, Step{Action: Publish, Events: generation}, Step{Action: Age, N: 2})
	}
}

func readsUpdatingTable(r *model.Relation) bool {
	return r.Op == model.RoundTrip || r.Op == model.Scan && (r.Table == UpdatingTable || r.Table == versionedTable)
}
