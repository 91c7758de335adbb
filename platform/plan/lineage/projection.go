package lineage

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// projected returns the lineage of a filter or a projection, and nil for other operators.
func (t *Tracer) projected(o *jobgraph.Operator, output int, inputs []*Stream) *Stream {
	if len(inputs) != 1 || output != 0 {
		return nil
	}
	in := inputs[0]
	s := &Stream{origin: in.origin, filters: slices.Clone(in.filters), Columns: map[string]string{}, Sources: in.Sources}
	var computed udf.CalcConfig
	var selected project.Config
	switch {
	case (o.Kind == calc.Kind || o.Kind == udf.CalcKind) && json.Unmarshal(o.Config, &computed) == nil:
		if t.purpose == OfState {
			computed.Functions = nil
		}
		for _, c := range computed.Columns {
			s.Columns[c.Name] = in.expression(c.Value, computed.Functions)
		}
		for _, condition := range conjuncts(computed.Where) {
			s.filters = append(s.filters, in.expression(condition, computed.Functions))
		}
	case o.Kind == project.Kind && json.Unmarshal(o.Config, &selected) == nil && selected.KindColumn == "":
		if len(selected.Columns) == 0 {
			s.Columns = in.Columns
		}
		for _, c := range selected.Columns {
			value := in.Columns[c.Column]
			if c.Cast != "" && t.purpose == OfResults { // in SQL, it only adapts a column to a function
				value = Fingerprint(value, c.Cast)
			}
			s.Columns[cmp.Or(c.As, c.Column)] = value
		}
		for _, p := range selected.Where {
			s.filters = append(s.filters, Fingerprint(in.Columns[p.Column], p.Op, p.Value))
		}
	default:
		return nil
	}
	return s
}

func conjuncts(n *expr.Node) (all []*expr.Node) {
	if n == nil {
		return nil
	}
	if n.Op != expr.OpCall || n.Name != "AND" {
		return []*expr.Node{n}
	}
	for _, arg := range n.Args {
		all = append(all, conjuncts(arg)...)
	}
	return all
}

// constantPrefix marks the lineage of a column that has the same value in every row.
const constantPrefix = "constant:"

// IsConstant reports whether a column of the stream is a literal.
func (s *Stream) IsConstant(column string) bool {
	return strings.HasPrefix(s.Columns[column], constantPrefix)
}

// expression identifies the value of an expression over the columns of s.
func (s *Stream) expression(n *expr.Node, functions map[string]udf.Config) string {
	if column := PreservedColumn(n); column != "" {
		return s.Columns[column]
	}
	if n.Op == expr.OpCall && n.Name == "REQUIRED" { // the check of a NOT NULL column
		return s.expression(n.Args[0], functions)
	}
	name := n.Name
	if f, ok := functions[name]; ok {
		name = f.Module + "#" + f.Function
	}
	parts, constant := []any{n.Op, name, n.Type.Plain(), n.Value, n.Zone}, n.Op == expr.OpConstant
	if n.Corrected && !n.IsCast() { // ADR 136
		parts = append(parts, "corrected")
	}
	for _, arg := range n.Args {
		value := s.expression(arg, functions)
		if n.Name == "FIELD" || n.Name == "CARDINALITY" { // the name and the type of a field are among the parts
			value, _ = splitShape(value)
		}
		if arg.Type.Kind.Temporal() && n.Type.Kind.Text() { // equal times are formatted with different numbers of digits
			parts = append(parts, arg.Type.Precision)
		}
		parts, constant = append(parts, value), n.Name == "CAST" && strings.HasPrefix(value, constantPrefix)
	}
	if constant {
		return constantPrefix + Fingerprint(parts...)
	}
	return Fingerprint(parts...)
}

// PreservedColumn returns the column whose values an expression passes on without loss, or "" if there is none.
func PreservedColumn(n *expr.Node) string {
	switch {
	case n.Op == expr.OpColumn:
		return n.Name
	case n.Op != expr.OpCall || len(n.Args) == 0:
		return ""
	}
	from, to := n.Args[0].Type, n.Type
	wider := from.Kind == to.Kind && from.Precision <= to.Precision && from.Scale == to.Scale || from.Kind.Integer() && to.Kind.Integer() && from.Kind < to.Kind
	if n.Name == "REQUIRED" || n.Name == "CAST" && wider {
		return PreservedColumn(n.Args[0])
	}
	return ""
}
