package sqlfile

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator/recursive"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

// recursive lowers WITH RECURSIVE. The parts of the recursive term that depend on the previous iteration become steps of
// the operator, and the other parts become its inputs.
func (l *lowering) recursive(r *query.Relation, op *query.Recursive) *place {
	out := new(place).with(r.Columns)
	t := &recursiveTerm{outer: l, op: op, names: out.all(query.IDs(r.Columns)), done: map[*query.Relation]*query.Relation{}, depends: map[*query.Relation]bool{}}
	if nested := t.nestedRecursion(); nested != nil {
		l.problem(refuse(nested.At, "compute the inner recursion without "+op.Previous.Name+", and join its result",
			"a WITH RECURSIVE query inside a recursive term cannot read the outer recursive table %s", op.Previous.Name))
		return out
	}
	t.inputs = []string{l.aligned(l.final(op.Start), r.Columns, t.names)}
	if !l.batchOperators() {
		l.problem(refuse(op.At, "use only bounded tables in this script", "WITH RECURSIVE requires bounded input"))
		return out
	}
	inner := *l
	inner.file, inner.made, inner.inRecursion = &pipelinespec.Pipeline{}, map[string]bool{}, true
	inner.lowered = map[*query.Relation]*place{}
	inner.aligned(t.isolate(op.Step), r.Columns, t.names)

	c := recursive.Config{Distinct: op.Distinct && op.Key == nil}
	if k := op.Key; k != nil {
		c.Key = &recursive.Key{Order: ordering.By{Column: t.names[k.Extreme], Descending: k.Max, NullsApart: !k.Max}}
		for _, at := range k.Columns {
			c.Key.Columns = append(c.Key.Columns, t.names[at])
		}
	}
	streams := map[string]int{}
	for number := range t.inputs {
		streams[strconv.Itoa(number)] = number
	}
	for _, o := range inner.file.Operators {
		if !recursive.Supports(o.Kind.Value) || len(o.Calls) > 0 {
			l.problem(refuse(op.At, "apply the operation to the result of the recursive query",
				"a recursive term cannot apply ORDER BY, LIMIT, a window or a user-defined function to its own table"))
			return out
		}
		step := recursive.Step{Kind: o.Kind.Value, Config: o.Config}
		for _, in := range o.Inputs {
			step.Inputs = append(step.Inputs, streams[in.From.Value])
		}
		for _, k := range o.Key {
			step.Key = append(step.Key, k.Value)
		}
		c.Steps, streams[o.Name.Value] = append(c.Steps, step), len(t.inputs)+len(c.Steps)
	}
	out.from = l.add(recursive.Kind, c, t.inputs, nil, 1)
	return out
}

// final returns the rows that remain of a bounded relation after its retractions.
func (l *lowering) final(r *query.Relation) *query.Relation {
	if !l.retracts(r) {
		return r
	}
	return &query.Relation{Columns: r.Columns, Bounded: true, Op: &query.Rank{In: r, First: 1, AtEnd: true}}
}

// recursiveTerm separates the steps of a recursive term from its inputs.
type recursiveTerm struct {
	outer   *lowering
	op      *query.Recursive
	names   []string // of the columns of the result
	inputs  []string // the operators that provide the streams
	done    map[*query.Relation]*query.Relation
	depends map[*query.Relation]bool // the results of dependent
}

// isolate lowers the parts of a relation that do not depend on the previous iteration, and replaces them by placeholders.
// The place of a placeholder is the number of its stream.
func (t *recursiveTerm) isolate(r *query.Relation) *query.Relation {
	switch {
	case t.done[r] != nil:
	case r.Op == t.op.Previous:
		p := &place{from: "0", names: map[string]string{}}
		for i, c := range r.Columns {
			p.names[c.ID] = t.names[i]
		}
		t.outer.leaves[r.Op], t.done[r] = p, r
	case t.dependent(r):
		inputs := slices.Clone(r.Op.Inputs())
		for i, in := range inputs {
			inputs[i] = t.isolate(in)
		}
		t.done[r] = r.WithInputs(inputs...)
	default:
		in := t.outer.relation(t.outer.final(r))
		t.done[r] = &query.Relation{Columns: r.Columns, Bounded: true, Op: &query.Placeholder{Name: in.from}}
		t.outer.leaves[t.done[r].Op] = &place{from: strconv.Itoa(len(t.inputs)), names: in.names}
		t.inputs = append(t.inputs, in.from)
	}
	return t.done[r]
}

// dependent reports whether a relation reads the previous iteration.
func (t *recursiveTerm) dependent(r *query.Relation) bool {
	if _, known := t.depends[r]; !known {
		t.depends[r] = r.Op == t.op.Previous || slices.ContainsFunc(r.Op.Inputs(), t.dependent)
	}
	return t.depends[r]
}

// nestedRecursion returns a recursion that would have to run again in each iteration, or nil.
func (t *recursiveTerm) nestedRecursion() (nested *query.Recursive) {
	t.op.Step.Walk(func(r *query.Relation) {
		if op, ok := r.Op.(*query.Recursive); ok && nested == nil && t.dependent(r) {
			nested = op
		}
	})
	return nested
}
