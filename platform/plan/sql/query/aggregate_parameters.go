package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// parameters stores the constant argument of LISTAGG or PERCENTILE in call, and returns the other arguments.
func parameters(call *Call, c *syntax.Call, fn string, bind func(syntax.Expr) *expr.Node) []syntax.Expr {
	switch args := c.Args; {
	case fn == "LISTAGG" && len(args) == 2:
		n := bind(args[1])
		if n.Op != expr.OpConstant || !n.Type.Kind.Text() {
			fail(args[1], "", "the separator must be a string literal")
		}
		call.Separator = n.Value.Text
		return args[:1]
	case fn == "LISTAGG":
		call.Separator = ","
	case fn == "PERCENTILE" && len(args) < 2:
		fail(c, "use a value such as 0.5 or ARRAY[0.5, 0.9]", "PERCENTILE requires a constant between 0 and 1 as its second argument")
	case fn == "PERCENTILE":
		call.Fractions, call.Several = fractions(args[1], bind(args[1]))
		return slices.Concat(args[:1], args[2:])
	}
	return c.Args
}

// checkRespectNulls rejects RESPECT NULLS for the functions that always skip NULL.
func (b *Binder) checkRespectNulls(c *syntax.Call, fn string, argument sqltype.Type) {
	if c.RespectNulls && argument.Nullable && (fn == "FIRST_VALUE" || fn == "LAST_VALUE") {
		fail(c, "apply "+fn+" to ARRAY[value], and select element [1] of the result", "%s does not support RESPECT NULLS", fn)
	}
}

// percentilesType returns the type of PERCENTILE with an array of fractions.
func percentilesType() sqltype.Type {
	double := sqltype.Of(sqltype.Double).Null()
	return sqltype.Type{Kind: sqltype.Array, Elem: &double, Nullable: true}
}

// fractions returns the second argument of PERCENTILE, which is one number or an array of several.
func fractions(e syntax.Expr, n *expr.Node) (list []float64, several bool) {
	double := sqltype.Of(sqltype.Double)
	to := double
	if several = n.Type.Kind == sqltype.Array; several {
		to = sqltype.Type{Kind: sqltype.Array, Elem: &double}
	}
	cast, err := expr.Cast(n, to, "")
	if err != nil || cast.Op != expr.OpConstant || cast.Value.Null {
		fail(e, "use a value such as 0.5 or ARRAY[0.5, 0.9]", "PERCENTILE requires a constant between 0 and 1")
	}
	parts := cast.Value.Parts
	if !several {
		parts = []expr.Constant{*cast.Value}
	}
	for _, p := range parts {
		if p.Null || p.Real < 0 || p.Real > 1 {
			fail(e, "", "the percentiles passed to PERCENTILE must be between 0 and 1")
		}
		list = append(list, p.Real)
	}
	return list, several
}
