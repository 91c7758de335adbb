package rules

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// pushFilters moves each condition as close to the tables as its columns allow.
//
// A condition that can fail never moves to where it would see more rows, so it cannot cause a dead letter
// that the original query would not. Non-deterministic and correlated conditions do not move. No condition
// enters a scan, which assigns the watermarks and normalizes the changelog.
func pushFilters(o *Optimizer, r *query.Relation) *query.Relation {
	return o.newPusher().filter(r, nil)
}

// pusher moves conditions. It records its results, which keeps a shared relation shared if all readers push the same conditions.
type pusher struct {
	*Optimizer
	done map[*query.Relation][]pushed // has an entry for each relation that was visited
}

// pushed contains the argument and the results of a call of push.
type pushed struct {
	conditions, rest []*expr.Node
	out              *query.Relation
}

func (o *Optimizer) newPusher() pusher { return pusher{o, map[*query.Relation][]pushed{}} }

// filter returns the rows of a relation for which all conditions are true.
func (p pusher) filter(r *query.Relation, conditions []*expr.Node) *query.Relation {
	out, rest := p.push(r, conditions)
	return query.Filter(out, rest...)
}

// push moves conditions into a relation. It returns those that the caller has to apply to the result.
func (p pusher) push(r *query.Relation, conditions []*expr.Node) (out *query.Relation, rest []*expr.Node) {
	earlier, visited := p.done[r]
	for _, done := range earlier {
		if slices.EqualFunc(done.conditions, conditions, func(a, b *expr.Node) bool { return reflect.DeepEqual(a, b) }) {
			return done.out, slices.Clone(done.rest)
		}
	}
	p.Meter.Step(1 + len(conditions) + len(earlier))
	if visited { // this reader gets its own copy
		p.Meter.Hold(len(r.Columns), query.ColumnBytes)
	}
	out, rest = p.pushInto(r, conditions)
	earlier = append(earlier, pushed{slices.Clone(conditions), slices.Clone(rest), out})
	p.done[r] = earlier
	return out, rest
}

func (p pusher) pushInto(r *query.Relation, conditions []*expr.Node) (*query.Relation, []*expr.Node) {
	switch op := r.Op.(type) {
	case *query.Calc:
		return p.calc(r, op, conditions)
	case *query.Join:
		return p.join(r, *op, conditions)
	case *query.Union:
		return mapInputs(r, func(in *query.Relation) *query.Relation { return p.filter(in, conditions) }), nil
	case *query.Rank:
		bounded := *op
		if conditions = slices.DeleteFunc(slices.Clone(conditions), bounded.Restrict); bounded.First != op.First || bounded.Last != op.Last {
			r = r.With(&bounded)
		}
	case *query.Over:
		if rank := op.AsRank(); rank != nil {
			if rest := slices.DeleteFunc(slices.Clone(conditions), rank.Restrict); rank.Last > 0 {
				r, conditions = r.With(rank), rest
			}
		}
	}
	passes := passingColumns(r)
	moved, rest := split(conditions, func(c *expr.Node) bool { return passes != nil && !query.CanFail(c) && readsOnly(c, passes) })
	inputs := slices.Clone(r.Op.Inputs())
	for i, in := range inputs {
		inputs[i], moved = p.filter(in, moved), nil
	}
	return r.WithInputs(inputs...), rest
}

// passingColumns selects the columns on which a filter has the same effect before the first input of an
// operation as after the operation. It returns nil if no filter can pass.
func passingColumns(r *query.Relation) func(id string) bool {
	var keys []string
	switch op := r.Op.(type) {
	case *query.Windows, *query.Unnest, *query.Repeat, *query.Predict, *query.Versions, *query.TemporalFilter:
		return columnOf(op.Inputs()[0])
	case *query.Group:
		keys = op.Keys
		if w := r.Window; w != nil { // a filter on the window would prevent aggregation by slices
			keys = slices.DeleteFunc(slices.Clone(keys), func(id string) bool { return id == w.Start || id == w.End || id == w.Time })
		}
	case *query.Sessions:
		keys = op.Keys
	case *query.Rank:
		keys = op.Keys
	case *query.Over:
		keys = op.Keys
	case *query.Match:
		keys = op.Keys
	}
	if len(keys) == 0 {
		return nil
	}
	return func(id string) bool { return slices.Contains(keys, id) }
}

func (p pusher) calc(r *query.Relation, op *query.Calc, conditions []*expr.Node) (*query.Relation, []*expr.Node) {
	if p.endsLongChain(r) {
		return r.WithInputs(p.filter(op.In, nil)), conditions
	}
	values := definitions(r, op)
	copied := func(id string) bool { return values[id].Op != expr.OpCall }
	moved, rest := split(conditions, func(c *expr.Node) bool {
		// Directly above a table, computing a value a second time saves no work.
		return inlines(c, values) && (readsOnly(c, copied) || !readsTable(op.In))
	})
	all := query.Conjuncts(op.Where)
	for _, c := range moved {
		all = append(all, normalize(query.Substitute(c, values))...)
	}
	moved, pinned := split(distinct(all), func(c *expr.Node) bool { return c.Pure() && !query.Correlated(c) })
	in, unused := p.push(op.In, moved)
	if op.Where == nil && len(unused)+len(pinned) == 0 {
		return r.WithInputs(in), rest
	}
	return r.With(&query.Calc{In: in, Where: query.And(slices.Concat(unused, pinned)...), Values: op.Values}), rest
}

// readsTable reports whether a relation consists only of calculations over a table.
func readsTable(r *query.Relation) bool {
	if c, ok := r.Op.(*query.Calc); ok {
		return readsTable(c.In)
	}
	return len(r.Op.Inputs()) == 0
}

func (p pusher) join(r *query.Relation, j query.Join, conditions []*expr.Node) (*query.Relation, []*expr.Node) {
	on := query.Conjuncts(j.Condition)
	if j.Kind == query.Inner {
		on, conditions = distinct(slices.Concat(on, conditions)), nil
	}
	inputs := j.Inputs()
	for side, in := range inputs {
		local := func(c *expr.Node) bool { return query.Movable(c) && readsOnly(c, columnOf(in)) }
		var fromAbove, fromOn []*expr.Node
		if !j.Preserves(1 - side) { // the join never pads this input with NULLs
			fromAbove, conditions = split(conditions, local)
		}
		if !j.Preserves(side) {
			fromOn, on = split(on, local)
		}
		inputs[side] = p.filter(in, append(fromOn, fromAbove...))
	}
	j.Left, j.Right, j.Condition = inputs[0], inputs[1], query.And(on...)
	return r.With(&j), conditions
}

// addImpliedFilters filters each input of each join by conditions that every matching row satisfies. It
// skips the inputs whose unmatched rows the join preserves.
func (o *Optimizer) addImpliedFilters(root *query.Relation, implied func(j *query.Join, side int) []*expr.Node) *query.Relation {
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		if j, ok := r.Op.(*query.Join); ok {
			inputs := j.Inputs()
			for side, in := range inputs {
				if conditions := implied(j, side); len(conditions) > 0 && !j.Preserves(side) {
					inputs[side] = o.newPusher().filter(in, distinct(conditions))
				}
			}
			r = r.WithInputs(inputs...)
		}
		return mapInputs(r, visit)
	})
}
