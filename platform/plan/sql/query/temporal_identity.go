package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// A retraction identifies its row only by value. If the rows A, B and A have arrived and a temporal filter retracts an A, the
// latest row depends on which one. An operation that selects rows by arrival therefore also stores the keys of the filter:
// rows with equal keys are retracted together.

// InputWithFilterKeys returns the input of a top-N and the additional columns that it must store.
func (o *Rank) InputWithFilterKeys() (in *Relation, keys []string) {
	if !o.LastWins && !sortsByArrival(o.In, o.Order) {
		return o.In, nil
	}
	return withFilterKeys(o.In)
}

// withFilterKeys passes the keys of temporal filters through the calculations that follow them.
func withFilterKeys(r *Relation) (*Relation, []string) {
	switch op := r.Op.(type) {
	case *TemporalFilter:
		return r, op.Keys
	case *Calc:
		in, keys := withFilterKeys(op.In)
		if len(keys) == 0 {
			break
		}
		out, calc := *r, *op
		out.Op, calc.In = &calc, in
		for _, id := range keys {
			if r.Find(id) == nil {
				hidden := Column{ID: id, Type: in.Find(id).Type}
				out.Columns, calc.Values = append(slices.Clip(out.Columns), hidden), append(slices.Clip(calc.Values), hidden.node())
			}
		}
		return &out, keys
	}
	return r, nil
}

// LatestUnexpired selects the last row of each key for a keyed sink, if the rows are appended and then expire in a temporal
// filter. The sink cannot do that itself, because it does not receive the keys of the filter.
func LatestUnexpired(r *Relation, key []string) *Relation {
	below := r
	for calc, ok := below.Op.(*Calc); ok; calc, ok = below.Op.(*Calc) {
		if slices.ContainsFunc(below.Expressions(), func(n *expr.Node) bool { return n != nil && !n.Pure() }) {
			return r // a retraction has other values than its row
		}
		below = calc.In
	}
	filter, ok := below.Op.(*TemporalFilter)
	if !ok || filter.In.Changes || len(filter.Marks) > 0 || !expr.CeasesToHold(filter.Condition) || len(key) == len(r.Visible()) ||
		r.UniqueOn(key...) || slices.ContainsFunc(key, func(id string) bool { return r.Find(id).Type.Kind.Nested() }) {
		return r
	}
	latest := &Relation{Columns: r.Columns, Changes: true, Bounded: r.Bounded, Op: &Rank{In: r, Keys: key, First: 1, Last: 1, LastWins: true, Lasting: true}}
	out, calc := *latest, &Calc{In: latest}
	out.Columns, out.Op = r.Visible(), calc
	for i := range out.Columns {
		calc.Values = append(calc.Values, out.Columns[i].node())
	}
	return &out
}
