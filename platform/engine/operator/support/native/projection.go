package native

import (
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Projector is the configuration of an operator that filters rows and computes each column from one input row.
type Projector interface {
	Projection(input *schema.Schema) Projection
}

// Projection describes a Projector. The keys, the time attributes and the lineage of its output all follow from it.
type Projection struct {
	Columns     []ProjectedColumn
	Where       *expr.Node
	Comparisons []Comparison // further conditions
	// Functions identifies the code of each UDF that the expressions call, by name.
	Functions map[string]string
	// Flattens is set if each change of the input becomes an inserted row.
	Flattens bool
}

// ProjectedColumn is an output column. If Cast is not empty, the value is converted to that column type.
type ProjectedColumn struct {
	Name  string
	Value *expr.Node
	Cast  string
}

// Comparison compares an input column with a constant.
type Comparison struct {
	Column, Op string
	Value      json.RawMessage
}

// Projection describes the operator if it is a Projector.
func (o *Operator) Projection() (Projection, bool) {
	c, ok := o.Config.(Projector)
	if !ok || len(o.Inputs) != 1 {
		return Projection{}, false
	}
	return c.Projection(o.Inputs[0].Schema), true
}

func (p *Projection) derive(o *Operator, out *Stream) {
	in := o.Input(0)
	out.Changelog, out.Times, out.ComputedTime = in.Changelog && !p.Flattens, nil, nil
	renamed, times, computedTime := map[string]string{}, map[string]bool{}, ""
	for _, name := range in.Times {
		times[name] = true
	}
	if in.ComputedTime != nil {
		computedTime, out.ComputedTime = in.ComputedTime.String(), in.ComputedTime
	}
	for _, c := range p.Columns {
		from := PreservedColumn(c.Value)
		if from != "" && renamed[from] == "" {
			renamed[from] = c.Name
		}
		if times[from] || computedTime != "" && c.Value.String() == computedTime {
			out.Times = append(out.Times, c.Name)
		}
	}
	if out.ComputedTime != nil {
		in.ComputedTime.Columns(func(name string) {
			if renamed[name] != name {
				out.ComputedTime = nil
			}
		})
	}
	for _, key := range in.Keys {
		kept := Key{Origin: key.Origin}
		if p.Functions != nil {
			kept.Origin |= ThroughUDF
		}
		for _, column := range key.Columns {
			if to := renamed[column]; to != "" {
				kept.Columns = append(kept.Columns, to)
			}
		}
		if len(kept.Columns) == len(key.Columns) && !o.Redistributed {
			out.Keys = append(out.Keys, kept)
		}
	}
}

// PreservedColumn returns the column whose values an expression passes on without loss, or "" if there is none.
func PreservedColumn(n *expr.Node) string {
	switch {
	case n.Op == expr.OpColumn:
		return n.Name
	case n.Op != expr.OpCall || len(n.Args) == 0:
		return ""
	}
	if n.Name == "REQUIRED" || n.Name == "CAST" && Widens(n.Args[0].Type, n.Type) {
		return PreservedColumn(n.Args[0])
	}
	return ""
}

// Widens reports whether a cast keeps all values. It ignores the parts of a nested type, because operator IDs depend on its result.
func Widens(from, to sqltype.Type) bool {
	return from.Kind == to.Kind && from.Precision <= to.Precision && from.Scale == to.Scale || from.Kind.Integer() && to.Kind.Integer() && from.Kind < to.Kind
}
