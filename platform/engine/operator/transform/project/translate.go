package project

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Translate implements native.Translator.
func (c Config) Translate(inputs []native.Input, out *schema.Schema) (string, any, error) {
	in := inputs[0].Schema
	_, from, err := c.build(in)
	if err != nil {
		return "", nil, err
	}
	to := calc.Config{KindColumn: c.KindColumn}
	for i, at := range from {
		value, err := widened(in.Fields[at], out.Fields[i].Type)
		if err != nil {
			return "", nil, err
		}
		to.Columns = append(to.Columns, calc.Column{Name: out.Fields[i].Name, Value: value})
	}
	predicates, err := compile(c.Where, in)
	if err != nil {
		return "", nil, err
	}
	conditions := make([]*expr.Node, len(predicates))
	for i := range predicates {
		if conditions[i], err = predicates[i].condition(c.Where[i].Op, in.Fields[predicates[i].column]); err != nil {
			return "", nil, err
		}
	}
	if len(conditions) == 1 {
		to.Where = conditions[0]
	} else if len(conditions) > 1 {
		to.Where, err = expr.Call("AND", "UTC", conditions...)
	}
	return calc.Kind, to, err
}

// widened returns an expression for a column in a type that it widens to.
func widened(f schema.Field, to schema.Type) (*expr.Node, error) {
	have, err := sqltype.FromColumn(f.Type)
	if err != nil {
		return nil, err
	}
	want, err := sqltype.FromColumn(to)
	if err != nil {
		return nil, err
	}
	n, err := expr.Cast(expr.Column(f.Name, have), want, "UTC")
	if err != nil {
		return nil, err
	}
	return expr.As(n, want), nil
}

// condition returns the predicate as an expression. Numbers are compared in 64 bits, because the constant can lie
// outside the range or the precision of the column.
func (p *predicate) condition(op string, f schema.Field) (*expr.Node, error) {
	t := f.Type
	if t.Kind.Integer() {
		t.Kind = schema.Int64
	} else if t.Kind == schema.Float32 {
		t.Kind = schema.Float64
	}
	column, err := widened(f, t)
	if err != nil {
		return nil, err
	}
	if p.nulls != "" {
		n, err := expr.Call("IS NULL", "UTC", column)
		if err != nil || p.nulls == isNull {
			return n, err
		}
		return expr.Call("NOT", "UTC", n)
	}
	value := expr.Constant{Int: p.integer, Real: p.float, Text: p.text, Wide: int128.Int{Hi: p.high, Lo: p.low}}
	if p.truth {
		value.Int = 1
	}
	if op == "!=" {
		op = "<>"
	}
	return expr.Call(op, "UTC", column, expr.Literal(column.Type.Or(false), value))
}
