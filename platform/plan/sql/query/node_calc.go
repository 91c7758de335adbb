package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// Calc filters rows and computes columns.
type Calc struct {
	In     *Relation
	Where  *expr.Node   // nil keeps all rows
	Values []*expr.Node // one per column
	// RowKey lists the input columns that distinguish the rows of a changelog, if the calculation is non-deterministic.
	RowKey []string
}

// Project returns some columns of a relation.
func Project(in *Relation, columns []Column) *Relation {
	c := &Calc{In: in}
	for i := range columns {
		c.Values = append(c.Values, columns[i].node())
	}
	return (&Relation{Columns: columns, Bounded: in.Bounded}).With(c)
}

// Extend returns a relation with additional columns.
func Extend(in *Relation, columns []Column, values []*expr.Node) *Relation {
	if len(columns) == 0 {
		return in
	}
	out := Project(in, slices.Concat(in.Columns, columns))
	copy(out.Op.(*Calc).Values[len(in.Columns):], values)
	return out
}

// Filter returns the rows for which all conditions are true.
func Filter(in *Relation, conditions ...*expr.Node) *Relation {
	if len(conditions) == 0 {
		return in
	}
	out := Project(in, in.Columns)
	out.Op.(*Calc).Where = And(conditions...)
	return out
}

// Inputs implements Op.
func (o *Calc) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Calc) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Calc) String() string {
	return describe("Calc", "where", Format(o.Where), "row key", list(o.RowKey))
}

// passed maps each input column that is passed through to its first output column.
func (o *Calc) passed(r *Relation) map[string]string {
	out := map[string]string{}
	for i, v := range o.Values {
		if v.Op == expr.OpColumn && out[v.Name] == "" {
			out[v.Name] = r.Columns[i].ID
		}
	}
	return out
}

func (o *Calc) derive(r *Relation) {
	r.Changes = o.In.Changes
	for i, v := range o.Values {
		if v.Op != expr.OpColumn {
			continue
		}
		if from := o.In.Find(v.Name); from != nil && from.Time {
			r.Columns[i].Time = true
		}
	}
	if w := o.In.Window; w != nil {
		if passed := o.passed(r); passed[w.Start] != "" && passed[w.End] != "" && passed[w.Time] != "" {
			r.Window = &Window{Start: passed[w.Start], End: passed[w.End], Time: passed[w.Time], Ambiguous: w.Ambiguous}
		}
	}
}
