// Package query binds SQL queries to a logical plan. It resolves names to columns and clauses to
// relations, each with its types, changelog mode and window. It is independent of connectors,
// operators and job graphs.
package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Column is a column of a relation. ID is unique within a statement, and expressions refer to it.
// Name is the visible name, which is empty for a hidden column.
type Column struct {
	ID   string
	Name string
	Type sqltype.Type
	Time bool // a time attribute: watermarks track it
	Now  bool // the value of PROCTIME()
	// Collation is set only in the result of Binder.Query, and only for a column that has one.
	Collation *Collation
	// ofTable marks a computed column of a table, which is meant to keep the time at which its row arrived.
	ofTable bool
	// ofOuterQuery marks a copy of an outer column, which decorrelation compares by bytes whatever its collation is.
	ofOuterQuery bool
}

func (c *Column) node() *expr.Node { return expr.Column(c.ID, c.Type) }

// Relation is a node of the logical plan.
type Relation struct {
	Columns []Column
	Changes bool    // a changelog: rows can be retracted
	Bounded bool    // all inputs are bounded
	Window  *Window // the window of each row, or nil
	Op      Op
	// grouped is the relation that GROUP BY aggregates instead of this one, or nil.
	grouped *Relation
	size    planSize // see Binder.admit
}

// Op is the operation that produces a relation. Each operation is in a file named node_*.go.
type Op interface {
	// Inputs returns the relations that the operation reads.
	Inputs() []*Relation
	// String describes the operation in one line, without its inputs.
	String() string
	// withInputs returns a copy that reads other relations with the same columns.
	withInputs(in []*Relation) Op
}

// transparent is an operation whose changelog mode, window and time attributes follow from those of its
// inputs, so that they improve when a rule improves an input.
type transparent interface{ derive(r *Relation) }

// With returns a relation with the same columns that another operation produces.
func (r *Relation) With(op Op) *Relation {
	out := &Relation{Columns: slices.Clone(r.Columns), Changes: r.Changes, Bounded: r.Bounded, Window: r.Window, Op: op}
	if t, ok := op.(transparent); ok {
		t.derive(out)
	}
	return out
}

// WithInputs returns the relation over other inputs, or r itself if they are the same.
func (r *Relation) WithInputs(in ...*Relation) *Relation {
	if slices.Equal(in, r.Op.Inputs()) {
		return r
	}
	return r.With(r.Op.withInputs(in))
}

// inherit gives r the changelog mode, the window and the time attributes of an input whose rows it extends.
func (r *Relation) inherit(in *Relation) {
	r.Changes = in.Changes
	if r.Window == nil {
		r.Window = in.Window
	}
	for i := range r.Columns {
		if from := in.Find(r.Columns[i].ID); from != nil && from.Time {
			r.Columns[i].Time = true
		}
	}
}

// Walk calls visit once for each relation of a plan, before its inputs.
func (r *Relation) Walk(visit func(*Relation)) {
	seen := map[*Relation]bool{}
	var walk func(r *Relation)
	walk = func(r *Relation) {
		if seen[r] {
			return
		}
		seen[r] = true
		visit(r)
		for _, in := range r.Op.Inputs() {
			walk(in)
		}
	}
	walk(r)
}

// Contains reports whether any relation of a plan matches.
func (r *Relation) Contains(matches func(*Relation) bool) (found bool) {
	r.Walk(func(r *Relation) { found = found || matches(r) })
	return found
}

// Find returns the column with an ID.
func (r *Relation) Find(id string) *Column {
	for i := range r.Columns {
		if r.Columns[i].ID == id {
			return &r.Columns[i]
		}
	}
	return nil
}

// Visible returns the columns that are not hidden.
func (r *Relation) Visible() []Column {
	var out []Column
	for _, c := range r.Columns {
		if c.Name != "" {
			out = append(out, c)
		}
	}
	return out
}

// Expressions returns the expressions of a relation's own operation. The values of a Calc come last.
func (r *Relation) Expressions() (expressions []*expr.Node) {
	switch op := r.Op.(type) {
	case *Calc:
		expressions = slices.Concat(Conjuncts(op.Where), op.Values)
	case *Join:
		expressions = Conjuncts(op.Condition)
	case *Versions:
		expressions = Conjuncts(op.Condition)
	case *Unnest:
		expressions = Conjuncts(op.Where)
	case *Values:
		expressions = slices.Concat(op.Rows...)
	case *Match:
		expressions = slices.Clone(op.Spec.Defines)
		for _, m := range op.Spec.Measures {
			expressions = append(expressions, m.Value)
		}
	}
	return expressions
}
