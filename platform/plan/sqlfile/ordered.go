package sqlfile

import (
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/ranking/tierank"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

func (l *lowering) rank(r *query.Relation, op *query.Rank) *place {
	if l.byTime(op) {
		number := r.Columns[len(r.Columns)-1]
		return l.over(r, &query.Over{In: op.In, Keys: op.Keys, Time: op.Order[0].Column, Rows: true, Frame: query.Frame{Preceding: -1}, Places: []query.Place{{Fn: over.RowNumber, ID: number.ID}}})
	}
	in := l.relation(op.In)
	if onlyRemovesRetractions(op) && l.batchOperators() && !l.retracts(op.In) {
		return in
	}
	keys, width := op.Keys, 0
	if len(keys) == 0 {
		in = l.one(op.In, in, "all")
		keys, width = []string{""}, 1
	}
	if op.AtEnd && len(op.Keys) == 0 && (op.Last == 0 || l.retracts(op.In)) {
		return l.sorted(r, op, in)
	}
	c := rank.Config{First: op.First, Last: op.Last, LastWins: op.LastWins, AtEnd: op.AtEnd}
	if op.Close != "" {
		c.Closes = in.names[op.Close]
	} else if !op.AtEnd && !op.Lasting {
		c.TTLMs = l.stateTTL(0, op.In)
	}
	c.Order = l.orders(op.Order, in)
	out := in
	if op.Number != "" {
		number := r.Columns[len(r.Columns)-1:]
		out = in.with(number)
		c.Number = out.names[number[0].ID]
	}
	copied := *out
	if op.Ties == "" {
		copied.from = l.add(rank.Kind, c, []string{in.from}, in.all(keys), width)
	} else {
		ties := tierank.Config{Order: c.Order, Dense: op.Ties == over.DenseRank, First: c.First, Last: c.Last, Number: c.Number, TTLMs: c.TTLMs}
		copied.from = l.add(tierank.Kind, ties, []string{in.from}, in.all(keys), width)
	}
	return &copied
}

// sorted sorts all rows, without a limit.
func (l *lowering) sorted(r *query.Relation, op *query.Rank, in *place) *place {
	c := externalsort.Config{Order: l.orders(op.Order, in), First: op.First, Last: op.Last, LastWins: op.LastWins}
	out := *in
	if op.Number != "" {
		number := r.Columns[len(r.Columns)-1:]
		out = *in.with(number)
		c.Number = out.names[number[0].ID]
	}
	out.from = l.add(externalsort.Kind, c, []string{in.from}, in.all([]string{""}), 1)
	return &out
}

// byTime reports whether rows are numbered in order of arrival, so that no number changes.
func (l *lowering) byTime(op *query.Rank) bool {
	return op.Number != "" && op.First <= 1 && op.Last == 0 && !op.AtEnd && op.Close == "" && !op.In.Changes &&
		len(op.Order) == 1 && !op.Order[0].Descending && op.In.OrderedByWatermark(op.Order[0].Column)
}

func (l *lowering) orders(list []query.Sort, in *place) []ordering.By {
	var out []ordering.By
	for _, o := range list {
		out = append(out, ordering.By{Column: in.names[o.Column], Descending: o.Descending, NullsApart: o.NullsApart})
	}
	return out
}

func (l *lowering) over(r *query.Relation, op *query.Over) *place {
	in := l.relation(op.In)
	keys, width := op.Keys, 0
	if len(keys) == 0 {
		in = l.one(op.In, in, "all")
		keys, width = []string{""}, 1
	}
	results := r.Columns[len(op.In.Columns):]
	out := in.with(results)
	c := over.Config{Rows: op.Rows, Preceding: op.Preceding, Skips: op.Skips, Following: op.Following, ToLast: op.ToLast, Calls: l.aggregateCalls(op.Calls, r, in, out)}
	if op.Time != "" {
		c.Time, c.Then = in.names[op.Time], l.orders(op.Then, in)
	} else {
		c.Order = l.orders(op.Order, in)
	}
	if op.Close != "" {
		c.Closes = in.names[op.Close]
	}
	if op.Live {
		c.Live, c.TTLMs, c.Changes = true, l.stateTTL(0, op.In), op.In.Changes
	}
	for _, p := range op.Places {
		call := over.Call{Fn: p.Fn, Column: in.names[p.Column], Offset: p.Offset, Type: r.Find(p.ID).Type, As: out.names[p.ID]}
		if p.Default != "" { // "" is the column that all rows share
			call.Default = in.names[p.Default]
		}
		c.Places = append(c.Places, call)
	}
	delete(out.names, "")
	out.from = l.add(over.Kind, c, []string{in.from}, in.all(keys), width)
	return out
}

func (l *lowering) match(r *query.Relation, op *query.Match) *place {
	in := l.relation(op.In)
	keys, width := op.Keys, 0
	c := op.Spec
	if len(keys) == 0 {
		in = l.one(op.In, in, "all")
		keys, width, c.Hidden = []string{""}, 1, 1
	}
	c.Time, c.Order = in.names[c.Time], nil
	for _, by := range op.Spec.Order {
		by.Column = in.names[by.Column]
		c.Order = append(c.Order, by)
	}
	c.References = nil
	for _, ref := range op.Spec.References {
		ref.Column = in.names[ref.Column]
		if ref.Call != nil {
			call := *ref.Call
			call.Column = in.names[call.Column]
			ref.Call = &call
		}
		c.References = append(c.References, ref)
	}
	out := &place{names: map[string]string{}}
	taken := map[string]bool{}
	for _, k := range op.Keys {
		out.names[k], taken[in.names[k]] = in.names[k], true
	}
	measures := r.Columns[len(op.Keys):]
	c.Measures = nil
	for i, name := range named(measures, taken) {
		out.names[measures[i].ID] = name
		c.Measures = append(c.Measures, match.Measure{Name: name, Value: op.Spec.Measures[i].Value})
	}
	out.from = l.add(match.Kind, c, []string{in.from}, in.all(keys), width)
	return out
}
