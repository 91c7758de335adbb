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
	sums := name == "SUM" || name == "AVG"
	if !sums && !slices.Contains([]string{"VARIANCE", "VAR_POP", "VAR_SAMP", "STDDEV", "STDDEV_SAMP"}, name) || t.Kind != sqltype.Decimal || len(c.Args) != 1 {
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
	total, err := aggregate(name, nullable(c.Args[0]))
	if err != nil {
		return nil, err
	}
	count, err := aggregate("COUNT", c.Args[0]) // a total that overflows is NULL
	if err != nil {
		return nil, err
	}
	least := int64(2) // values for a sample statistic
	if sums || name == "VAR_POP" {
		least = 1
	}
	if total, err = b.made(c, expr.CheckedTotal, total, count, expr.Integer(least)); err != nil {
		return nil, err
	}
	n, problem := b.Coercion(c).Cast(total, t)
	if problem != nil {
		return nil, refuse(c, "", "%v", problem)
	}
	return expr.As(n, t), nil
}

// nullable makes the argument of an aggregate nullable, because an operator would otherwise store an overflow as zero.
func nullable(argument syntax.Expr) syntax.Expr {
	at := argument.At()
	one := &syntax.Literal{Kind: "NUMBER", Text: "1"}
	always := &syntax.Case{Whens: []syntax.When{{If: syntax.Operator(at, "=", one, one), Then: argument}}}
	one.Span, always.Span = at, at
	return always
}
