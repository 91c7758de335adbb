package scalar

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// strictTotal returns a form of an aggregate that fails instead of overflowing, given its ordinary form. The check follows the
// aggregation, so only the result has to fit, whatever the order of the rows. Other calls are returned unchanged. That
// includes the sums of integers, which their operators check.
func (b *Binder) strictTotal(c *syntax.Call, ordinary *expr.Node) (*expr.Node, *syntax.Error) {
	name, t := c.Name.Text, ordinary.Type
	sums := (name == "SUM" || name == "AVG") && t.Kind == sqltype.Decimal
	if !sums && !slices.Contains([]string{"VARIANCE", "VAR_POP", "VAR_SAMP", "STDDEV", "STDDEV_SAMP"}, name) || !t.Kind.Exact() || len(c.Args) != 1 {
		return ordinary, nil
	}
	if sums && b.IsBounded != nil && b.IsBounded(ordinary) {
		return ordinary, nil
	}
	aggregate := func(name string, argument syntax.Expr) (*expr.Node, *syntax.Error) {
		call := *c
		call.Name.Text, call.Args = name, []syntax.Expr{argument}
		return b.Before(&call)
	}
	total, err := aggregate(name, widened(c.Args[0], t))
	if err != nil {
		return nil, err
	}
	if t.Kind == sqltype.Decimal || t.Kind == sqltype.BigInt { // a decimal that overflows is NULL
		count, err := aggregate("COUNT", c.Args[0])
		if err != nil {
			return nil, err
		}
		least := int64(2) // values for a sample statistic
		if name == "SUM" || name == "AVG" || name == "VAR_POP" {
			least = 1
		}
		if total, err = b.made(c, expr.CheckedTotal, total, count, expr.Integer(least)); err != nil {
			return nil, err
		}
	}
	n, problem := b.Coercion(c).Cast(total, t)
	if problem != nil {
		return nil, refuse(c, "", "%v", problem)
	}
	return expr.As(n, t), nil
}

// widened returns the argument of an aggregate with a result of type t, in a type whose total does not wrap around. A decimal
// is made nullable, because an operator would store its overflow as zero otherwise.
func widened(argument syntax.Expr, t sqltype.Type) syntax.Expr {
	at := argument.At()
	if t.Kind.Integer() {
		cast := &syntax.Cast{Value: argument, Type: syntax.Type{Span: at, Name: "BIGINT"}}
		if cast.Span = at; t.Kind != sqltype.BigInt {
			return cast
		}
		cast.Type.Name, cast.Type.Precision = "DECIMAL", []int{integerDigits[sqltype.BigInt], 0}
		argument = cast
	}
	one := &syntax.Literal{Kind: "NUMBER", Text: "1"}
	nullable := &syntax.Case{Whens: []syntax.When{{If: syntax.Operator(at, "=", one, one), Then: argument}}}
	one.Span, nullable.Span = at, at
	return nullable
}
