package plantest

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// violations returns the invariants that a logical plan violates.
func violations(root *query.Relation) (found []string) {
	root.Walk(func(r *query.Relation) {
		v := validator{Relation: r}
		v.columns()
		v.references()
		v.operation()
		found = append(found, v.found...)
	})
	return found
}

// validator checks one relation against its inputs.
type validator struct {
	*query.Relation
	found []string
}

func (v *validator) require(holds bool, format string, args ...any) {
	if !holds {
		v.found = append(v.found, fmt.Sprintf(format, args...))
	}
}

func (v *validator) columns() {
	seen := map[string]bool{}
	for _, c := range v.Columns {
		v.require(!seen[c.ID], "column %q occurs twice", c.ID)
		v.require(!c.Time || c.Type.Kind == sqltype.Timestamp || c.Type.Kind == sqltype.TimestampLTZ, "time attribute %q is a %s", c.ID, c.Type)
		seen[c.ID] = true
	}
}

// references checks that the expressions read existing columns with their types.
func (v *validator) references() {
	scope := slices.Clone(v.Op.Inputs())
	switch op := v.Op.(type) {
	case *query.Match:
		return // its expressions read the references of the pattern
	case *query.Unnest:
		scope = append(scope, v.Relation)
	case *query.Versions:
		scope = append(scope, op.Right)
	}
	for _, e := range v.Expressions() {
		e.Walk(func(n *expr.Node) {
			if n.Op != expr.OpColumn {
				return
			}
			at := slices.IndexFunc(scope, func(in *query.Relation) bool { return in.Find(n.Name) != nil })
			if v.require(at >= 0, "an expression reads the unknown column %q", n.Name); at >= 0 {
				t := scope[at].Find(n.Name).Type
				v.require(sameValues(t, n.Type), "column %q is a %s, but is read as a %s", n.Name, t, n.Type)
			}
		})
	}
}

// sameValues reports whether two types represent their values in the same way.
func sameValues(a, b sqltype.Type) bool {
	x, errX := a.Null().Columns()
	y, errY := b.Null().Columns()
	return a.Kind == b.Kind || errX == nil && errY == nil && x.Kind == y.Kind
}

func (v *validator) reads(in *query.Relation, ids ...string) {
	for _, id := range ids {
		v.require(id == "" || in.Find(id) != nil, "%T reads the unknown column %q", v.Op, id)
	}
}

func (v *validator) readsArguments(in *query.Relation, calls []query.Call, order []query.Sort) {
	for _, c := range calls {
		v.reads(in, c.Column, c.Filter)
	}
	for _, s := range order {
		v.reads(in, s.Column)
	}
}

func (v *validator) readsPairs(sides [2]*query.Relation, keys [2][]string, times [2]string) {
	v.require(len(keys[0]) == len(keys[1]), "a join has the keys %q", keys)
	for side, in := range sides {
		v.reads(in, keys[side]...)
		v.reads(in, times[side])
	}
}

func (v *validator) operation() {
	switch op := v.Op.(type) {
	case *query.Calc:
		v.require(len(op.Values) == len(v.Columns), "%d values define %d columns", len(op.Values), len(v.Columns))
		for i, value := range op.Values[:min(len(op.Values), len(v.Columns))] {
			v.require(sameValues(value.Type, v.Columns[i].Type), "column %q is a %s, but its value is a %s", v.Columns[i].ID, v.Columns[i].Type, value.Type)
		}
		v.require(v.Changes || !op.In.Changes, "a calculation over a changelog is append-only")
	case *query.Join:
		v.readsPairs([2]*query.Relation{op.Left, op.Right}, op.Keys, op.Close)
		v.require(op.Within == nil || !op.Left.Changes && !op.Right.Changes, "an interval join reads a changelog")
		for _, c := range v.Columns {
			v.require(op.Left.Find(c.ID) != nil || op.Right.Find(c.ID) != nil && !op.LeftOnly(), "a join emits the unknown column %q", c.ID)
		}
	case *query.Versions:
		v.readsPairs([2]*query.Relation{op.Left, op.Right}, op.Keys, op.Times)
	case *query.Union:
		for _, in := range op.In {
			v.reads(in, query.IDs(v.Columns)...)
			v.require(v.Changes || !in.Changes, "a union of a changelog is append-only")
		}
	case *query.Group:
		v.reads(op.In, append(slices.Clone(op.Keys), op.Close)...)
		v.readsArguments(op.In, op.Calls, nil)
	case *query.Sessions:
		v.reads(op.In, append(slices.Clone(op.Keys), op.Time)...)
		v.readsArguments(op.In, op.Calls, nil)
	case *query.Rank:
		v.reads(op.In, append(slices.Clone(op.Keys), op.Close)...)
		v.readsArguments(op.In, nil, op.Order)
	case *query.Over:
		v.reads(op.In, append(slices.Clone(op.Keys), op.Time, op.Close)...)
		v.readsArguments(op.In, op.Calls, slices.Concat(op.Order, op.Then))
	case *query.Match:
		v.reads(op.In, op.Keys...)
	case *query.TemporalFilter:
		v.reads(op.In, op.Keys...)
	case *query.Windows:
		v.reads(op.In, op.Time)
	case *query.Unnest:
		v.reads(op.In, op.Column)
	case *query.Repeat:
		v.reads(op.In, op.Times)
	case *query.Predict:
		v.reads(op.In, op.Column)
	}
}
