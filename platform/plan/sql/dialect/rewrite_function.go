package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// aliases are other names of functions.
var aliases = map[string]string{
	"CEILING": "CEIL", "POW": "POWER", "MOD": "%", "RANDOM": "RAND", "STARTS_WITH": "STARTSWITH",
	"STDDEV": "STDDEV_SAMP", "VARIANCE": "VAR_SAMP", "BOOL_AND": "MIN", "EVERY": "MIN", "BOOL_OR": "MAX", "STRING_AGG": "LISTAGG",
}

// conflicting are functions that PostgreSQL and Weir both have, with different meanings, and
// that have no version with PostgreSQL's semantics.
var conflicting = []string{"JSON_OBJECT", "CURRENT_TIME"}

func isAggregate(name string) bool {
	if alias := aliases[name]; alias != "" {
		name = alias
	}
	return slices.Contains([]string{"COUNT", "SUM", "AVG", "MIN", "MAX", "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP", "LISTAGG", "ARRAY_AGG", "MAX_BY", "MIN_BY", "PERCENTILE_CONT"}, name)
}

func (r *rewriter) function(call *syntax.Call) syntax.Expr {
	c := *call
	if alias := aliases[c.Name.Text]; alias != "" {
		c.Name.Text = alias
	}
	if c.Args, c.Filter = r.list(c.Args), r.expr(c.Filter); c.Over != nil {
		r.window(c.Over)
	}
	r.order(c.Order)
	switch name := c.Name.Text; {
	case slices.Contains(conflicting, name), name == "LISTAGG" && c.Over != nil:
		return r.reject(call, "the function %s", strings.ToLower(call.Name.Text))
	case name == "LISTAGG" && len(c.Args) == 2 && c.Distinct && c.Order == nil:
		return postgres(&c, "STRING_AGG OF ARRAY", r.aggregate(with(&c, "ARRAY_AGG", c.Args[0])), c.Args[1])
	case name == "LISTAGG" && len(c.Args) == 2:
		c.Args[1] = postgres(&c, "OUTPUT", c.Args[1])
	case name == "PERCENTILE_CONT":
	case isAggregate(name) && len(c.Args) == 1:
		return r.aggregate(&c)
	case (name == "FIRST_VALUE" || name == "LAST_VALUE") && c.Over != nil && len(c.Args) == 1:
		// The engine skips NULL, but not an array that contains it.
		element := &syntax.Field{Of: with(&c, name, postgres(&c, "ARRAY", c.Args[0])), Index: literalAt(&c, "NUMBER", "1")}
		element.Span = c.Span
		return element
	case (name == "LAG" || name == "LEAD") && c.Over != nil && len(c.Args) == 3:
		// The engine casts the default to the value's type, while PostgreSQL uses their common type.
		value, otherwise := c.Args[0], c.Args[2]
		c.Args[0], c.Args[2] = postgres(value, "UNIFY", value, otherwise), postgres(otherwise, "UNIFY", otherwise, value)
	case name == "GROUPING", name == "NTILE":
		return castTo(&c, syntax.Type{Name: "INT"})
	case c.Over != nil, c.Distinct, c.Filter != nil, c.Order != nil:
	case name == "STRPOS" && len(c.Args) == 2:
		return postgres(&c, "POSITION", c.Args[1], c.Args[0])
	case name == "DATE" && len(c.Args) == 1:
		return castTo(c.Args[0], syntax.Type{Name: "DATE"})
	case name == "FORMAT_TYPE" && len(c.Args) == 2:
		return formatType(c.Args[0], c.Args[1])
	case expr.HasPostgres(name):
		return postgres(&c, name, c.Args...)
	}
	return &c
}

// with returns another aggregate over the rows, filter and window of c.
func with(c *syntax.Call, name string, argument syntax.Expr) *syntax.Call {
	out := *c
	out.Name.Text, out.Args = name, []syntax.Expr{argument}
	return &out
}

// aggregate computes sums in a wider type, and means and variances exactly from sums and counts.
func (r *rewriter) aggregate(c *syntax.Call) syntax.Expr {
	x := c.Args[0]
	if star, ok := x.(*syntax.Star); ok && len(star.Table) > 0 { // it would count the rows that an outer join has not matched
		return r.reject(c, "a whole row as the argument of %s", strings.ToLower(c.Name.Text))
	}
	count, nonFinite := with(c, "COUNT", x), with(c, "COUNT", postgres(x, "NON-FINITE", x))
	sum := func(input string) syntax.Expr {
		return postgres(c, "CHECK OVERFLOW", postgres(c, "SUM", with(c, "SUM", postgres(x, input, x)), count), nonFinite)
	}
	switch name := c.Name.Text; name {
	case "SUM":
		return sum("SUMMAND")
	case "AVG":
		return postgres(c, name, sum("WIDEN"), count)
	case "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP":
		if c.Distinct {
			return r.reject(c, "%s with DISTINCT", strings.ToLower(name))
		}
		approximate := postgres(c, "CHECK OVERFLOW", with(c, name, castTo(x, syntax.Type{Name: "DOUBLE"})), nonFinite)
		return postgres(c, name, sum("WIDEN"), sum("SQUARE"), count, approximate)
	}
	if _, literal := x.(*syntax.Literal); literal {
		c = with(c, c.Name.Text, postgres(x, "OUTPUT", x))
	}
	if c.Name.Text == "ARRAY_AGG" && c.Distinct && c.Order == nil { // PostgreSQL sorts the values to find duplicates
		return postgres(c, "SORT ARRAY", c)
	}
	return c
}

// formatType returns the name of the type with an OID and a modifier, as pg_attribute has them.
func formatType(oid, modifier syntax.Expr) syntax.Expr {
	number := func(n uint32) syntax.Expr { return numberAt(oid, n) }
	str := func(s string) syntax.Expr { return literalAt(oid, "TEXT", s) }
	size := postgres(oid, "-", modifier, number(ModifierOffset))
	var branches []syntax.Expr
	for _, t := range Types {
		is := postgres(oid, "=", oid, number(t.OID))
		var sized []syntax.Expr
		switch t.Internal {
		case "numeric":
			sized = []syntax.Expr{str("numeric("), postgres(oid, "/", size, number(1<<16)), str(","), postgres(oid, "%", size, number(1<<16)), str(")")}
		case "varchar", "bpchar":
			sized = []syntax.Expr{str(t.Name + "("), size, str(")")}
		case "timestamp", "timestamptz":
			sized = []syntax.Expr{str("timestamp("), modifier, str(")" + strings.TrimPrefix(t.Name, "timestamp"))}
		}
		if sized != nil {
			branches = append(branches, syntax.Operator(oid.At(), "AND", is, postgres(oid, ">=", modifier, number(0))), postgres(oid, "CONCAT", sized...))
		}
		branches = append(branches, is, str(t.Name))
	}
	return postgres(oid, "CASE", append(branches, literalAt(oid, "NULL", ""))...)
}
