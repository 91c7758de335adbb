package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// tieOperator identifies the operator of a function whose result depends on the order of peers. It is empty for others.
func (o *over) tieOperator() string {
	switch _, positional := placeFunctions[o.fn]; {
	case o.fn == "ROW_NUMBER":
		return o.id
	case o.fn == "LAG", o.fn == "LEAD", o.fn == "NTILE":
		return "positions " + o.window
	case !positional && o.rows:
		return "aggregates " + o.window
	}
	return ""
}

// breakTies gives the functions with the same PARTITION BY and ORDER BY as first one order of peers, as SQL requires.
//
// Each operator orders peers by arrival, but an updating operator emits a row again when its result changes, so the next
// operator would see another order. The peers are therefore numbered once, and that number becomes the last sort key.
func (x *selection) breakTies(in *Relation, first *over) *Relation {
	if x.Options.Once || len(first.order) == 0 {
		return in
	}
	var affected []*over
	operators := map[string]bool{}
	for i := range x.overs {
		if o := &x.overs[i]; o.ordering == first.ordering && o.tieOperator() != "" {
			affected, operators[o.tieOperator()] = append(affected, o), true
		}
	}
	if len(operators) < 2 || !x.reordersPeers(in, first) {
		return in
	}
	number := Column{ID: x.id("peer"), Type: sqltype.Of(sqltype.BigInt)}
	op := &Rank{Number: number.ID}
	in, op.Keys = x.keyed(in, first.partition)
	in, op.Order = x.orderedBy(in, first)
	for _, by := range op.Order {
		if !slices.Contains(op.Keys, by.Column) {
			op.Keys = append(op.Keys, by.Column)
		}
	}
	op.In, op.LastWins = in, x.lastWins(in, op.Order)
	for _, o := range affected {
		o.order, o.sorts = append(slices.Clip(o.order), number.node()), append(slices.Clip(o.sorts), syntax.Order{})
		o.window += "|" + number.ID
	}
	return &Relation{Columns: append(slices.Clone(in.Columns), number), Changes: true, Bounded: in.Bounded, Op: op}
}

// reordersPeers reports whether rows can have peers, and the operator of a function can update their results.
func (x *selection) reordersPeers(in *Relation, o *over) bool {
	keys, order := plainColumns(in, o.partition), plainColumns(in, o.order)
	switch {
	case in.UniqueOn(slices.Concat(keys, order)...), slices.ContainsFunc(o.order, func(n *expr.Node) bool { return n.Type.Kind.Nested() }):
		return false
	case in.Changes:
		return true
	case in.Window.within(keys):
		return false
	case len(o.order) > 1 || len(order) == 0:
		return true
	}
	final := !o.sorts[0].Descending && in.OrderedByWatermark(order[0]) && (o.fn != "ROW_NUMBER" || !x.Options.Maintained)
	return !final && !in.Find(order[0]).Now
}

// plainColumns returns the expressions that are columns of a relation.
func plainColumns(in *Relation, values []*expr.Node) (ids []string) {
	for _, n := range values {
		if n.Op == expr.OpColumn && in.Find(n.Name) != nil {
			ids = append(ids, n.Name)
		}
	}
	return ids
}

// lastWins reports whether the latest of several peers comes first, so that deduplication by time keeps the last row.
func (b *Binder) lastWins(in *Relation, order []Sort) bool {
	return len(order) == 1 && order[0].Descending && in.Find(order[0].Column).Time || b.latestFirst(in, order)
}
