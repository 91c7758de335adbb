package dialect

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

func literalAt(at syntax.Node, kind, value string) *syntax.Literal {
	l := &syntax.Literal{Kind: kind, Text: value}
	l.Span = at.At()
	return l
}

// postgres calls an operation with PostgreSQL's semantics.
func postgres(at syntax.Node, name string, args ...syntax.Expr) syntax.Expr {
	return syntax.Operator(at.At(), expr.PostgresPrefix+name, args...)
}

func castTo(value syntax.Expr, t syntax.Type) syntax.Expr {
	if t.Span == (syntax.Span{}) {
		t.Span = value.At()
	}
	target := &syntax.Cast{Value: literalAt(t, "NULL", ""), Type: t}
	target.Span = t.Span
	return postgres(value, "CAST", value, target)
}

func (r *rewriter) list(list []syntax.Expr) []syntax.Expr {
	var out []syntax.Expr
	for _, e := range list {
		out = append(out, r.expr(e))
	}
	return out
}

func (r *rewriter) expr(e syntax.Expr) syntax.Expr {
	if e != nil && r.done[e] == nil {
		r.done[e] = r.rewritten(e)
	}
	return r.done[e]
}

func (r *rewriter) rewritten(e syntax.Expr) syntax.Expr {
	switch e := e.(type) {
	case *syntax.Literal:
		return r.literal(e)
	case *syntax.Call:
		if e.Operator {
			return r.operator(e)
		}
		return r.function(e)
	case *syntax.Cast:
		return r.cast(e)
	case *syntax.Case:
		return r.caseOf(e)
	case *syntax.In:
		return r.in(e)
	case *syntax.Subquery:
		r.query(e.Query)
	case *syntax.Field:
		e.Of, e.Index = r.expr(e.Of), r.expr(e.Index)
	case *syntax.Items:
		if e.List = r.list(e.List); e.Kind == "ARRAY" {
			return postgres(e, "ARRAY", e.List...)
		}
	}
	return e
}

func (r *rewriter) literal(e *syntax.Literal) syntax.Expr {
	switch e.Kind {
	case "NUMBER":
		if _, err := strconv.ParseInt(e.Text, 10, 64); err != nil {
			return postgres(e, "NUMERIC", literalAt(e, "TEXT", e.Text))
		}
	case "INTERVAL":
		if _, fraction, _ := strings.Cut(e.Text, "."); len(fraction) > len("000") {
			return r.reject(e, "an interval with fractions of a millisecond")
		}
		if e.HasPrecision() && strings.Contains(e.Text, ".") { // PostgreSQL would round it
			return r.reject(e, "a fractional interval with a precision")
		}
		if text := strings.TrimSpace(e.Text); strings.HasPrefix(text, "-") && strings.Contains(text, " ") { // the sign would apply only to the days
			return r.reject(e, "a negative interval with both days and a time")
		}
	case "DATE", "TIME", "TIMESTAMP":
		return castTo(literalAt(e, "TEXT", e.Text), syntax.Type{Name: e.Kind})
	}
	return e
}

func isRow(e syntax.Expr) bool {
	items, ok := e.(*syntax.Items)
	return ok && items.Kind == "ROW"
}

func (r *rewriter) operator(c *syntax.Call) syntax.Expr {
	name, args := c.Name.Text, c.Args
	switch name {
	case "ANY", "ALL":
		if in := asLongList(c); in != nil {
			return r.in(in)
		}
		return postgres(c, name, args[0], r.expr(args[1]), r.expr(args[2]))
	case "COLLATE":
		return r.reject(c, "a collation other than C")
	case "||", "LIKE", "ILIKE", "~", "~*":
	default:
		args = typeUUIDLiterals(args)
	}
	if out := r.addIntervalSum(c); out != nil {
		return out
	}
	args = r.list(args)
	if out := compareRows(c, name, args); out != nil {
		return out
	}
	switch name {
	case "=":
		return equalOperands(c, args[0], args[1])
	case "<>":
		if isRow(args[0]) {
			return syntax.Operator(c.Span, "NOT", equalOperands(c, args[0], args[1]))
		}
	case "<=":
		if start, ok := args[0].(*syntax.Call); ok && start.Operator && start.Name.Text == "LEAST" {
			return r.reject(c, "OVERLAPS")
		}
	case "IS NULL", "IS NOT NULL":
		if isRow(args[0]) {
			return r.reject(c, "%s on a row", name)
		}
	case "AND", "OR", "NOT":
		for i, a := range args {
			if _, literal := a.(*syntax.Literal); literal {
				args[i] = postgres(a, "CONDITION", a)
			}
		}
	case "+", "-":
		for _, a := range args[:2] {
			if l, ok := a.(*syntax.Literal); ok && l.Kind == "INTERVAL" {
				args = append(args[:2], literalAt(l, "TEXT", l.Unit))
			}
		}
	}
	// As operators, LEAST and GREATEST are part of BETWEEN SYMMETRIC and must return NULL for NULL.
	if name != "LEAST" && name != "GREATEST" && expr.HasPostgres(name) {
		return postgres(c, name, args...)
	}
	out := *c
	out.Args = args
	return &out
}

// compareRows orders two rewritten rows by their first unequal field, as keyset pagination does. It returns nil for
// other operators and operands.
func compareRows(at syntax.Expr, operator string, args []syntax.Expr) syntax.Expr {
	if !slices.Contains([]string{"<", "<=", ">", ">="}, operator) || len(args) != 2 || !isRow(args[0]) || !isRow(args[1]) {
		return nil
	}
	left, right := args[0].(*syntax.Items).List, args[1].(*syntax.Items).List
	if len(left) != len(right) || len(left) == 0 {
		return nil
	}
	last := len(left) - 1
	out := postgres(at, operator, left[last], right[last])
	for i := last - 1; i >= 0; i-- {
		out = postgres(at, "CASE", postgres(at, "=", left[i], right[i]), out, postgres(at, operator, left[i], right[i]))
	}
	return out
}

// equalOperands compares rewritten operands. Two rows are compared field by field, but rows nested in them as values.
func equalOperands(at syntax.Expr, x, y syntax.Expr) syntax.Expr {
	left, _ := x.(*syntax.Items)
	right, _ := y.(*syntax.Items)
	if !isRow(x) || !isRow(y) || len(left.List) != len(right.List) {
		return postgres(at, "=", x, y)
	}
	out := postgres(at, "=", left.List[0], right.List[0])
	for i := 1; i < len(left.List); i++ {
		out = syntax.Operator(at.At(), "AND", out, postgres(at, "=", left.List[i], right.List[i]))
	}
	return out
}

// minLongArray is the size from which comparing with an array of constants is rewritten to IN, which has no limit on operations.
const minLongArray = 2000

// asLongList returns the IN that x = ANY(ARRAY[...]) or x <> ALL(ARRAY[...]) means if the array is long, and otherwise nil.
func asLongList(c *syntax.Call) *syntax.In {
	comparison, _ := c.Args[0].(*syntax.Literal)
	array, _ := c.Args[2].(*syntax.Items)
	if comparison == nil || array == nil || array.Kind != "ARRAY" || len(array.List) < minLongArray {
		return nil
	}
	not := c.Name.Text == "ALL"
	if not && comparison.Text != "<>" || !not && comparison.Text != "=" {
		return nil
	}
	in := &syntax.In{Value: c.Args[1], List: array.List, Not: not}
	in.Span = c.Span
	return in
}

func (r *rewriter) in(e *syntax.In) syntax.Expr {
	operands := typeUUIDLiterals(append([]syntax.Expr{e.Value}, e.List...))
	value := r.expr(operands[0])
	if e.Query != nil {
		if e.Value = value; !isRow(value) {
			e.Value = postgres(value, "MATCHABLE", value)
		}
		r.query(e.Query)
		matchable(e.Query.Body)
		return e
	}
	// PostgreSQL converts two or more constants to one type, but compares other items one by one.
	var constants, alternatives []syntax.Expr
	for _, item := range operands[1:] {
		if isConstant(item) {
			constants = append(constants, r.expr(item))
		} else {
			alternatives = append(alternatives, equalOperands(item, value, r.expr(item)))
		}
	}
	if len(constants) > 0 {
		alternatives = append(alternatives, postgres(e, "IN", append([]syntax.Expr{value}, constants...)...))
	}
	out := alternatives[0]
	if len(alternatives) > 1 {
		out = syntax.Operator(e.Span, "OR", alternatives...)
	}
	if e.Not {
		return syntax.Operator(e.Span, "NOT", out)
	}
	return out
}

// isConstant reports whether a scalar expression consists only of literals, casts and function calls.
func isConstant(e syntax.Expr) bool {
	switch e := e.(type) {
	case *syntax.Literal:
		return true
	case *syntax.Cast:
		return isConstant(e.Value)
	case *syntax.Call:
		return !slices.ContainsFunc(e.Args, func(a syntax.Expr) bool { return !isConstant(a) })
	}
	return false
}

func (r *rewriter) caseOf(e *syntax.Case) syntax.Expr {
	var args []syntax.Expr
	for _, w := range e.Whens {
		condition := r.expr(w.If)
		if e.Operand != nil {
			condition = equalOperands(w.If, r.expr(e.Operand), condition)
		}
		args = append(args, condition, r.expr(w.Then))
	}
	if e.Else == nil {
		return postgres(e, "CASE", append(args, literalAt(e, "NULL", ""))...)
	}
	return postgres(e, "CASE", append(args, r.expr(e.Else))...)
}

// arrayScale is the scale of the elements of a numeric[] without a precision.
const arrayScale = expr.PostgresVariableScale

func (r *rewriter) cast(e *syntax.Cast) syntax.Expr {
	value, t := r.expr(e.Value), e.Type
	l, literal := e.Value.(*syntax.Literal)
	switch {
	case e.Try:
		e.Value = value
		return e
	case literal && l.Kind == "NUMBER" && t.Name == "DOUBLE": // which may exceed the range of DECIMAL
		value = literalAt(l, "TEXT", l.Text)
	case t.Name == "DECIMAL" && t.Precision == nil:
		return postgres(e, "NUMERIC", value)
	case t.Name == "ARRAY" && t.Of[0].Name == "DECIMAL" && t.Of[0].Precision == nil:
		t.Of[0].Precision = []int{38, arrayScale}
	case t.Name == "BPCHAR" && t.Precision == nil:
		return postgres(e, "BPCHAR INPUT", castTo(value, syntax.Type{Name: "STRING"}))
	case t.Name == "ARRAY" && t.Of[0].Name == "BPCHAR":
		t.Of[0].Name = "STRING"
	case t.Name == "UUID":
		return postgres(e, "UUID INPUT", value)
	case literal && l.Kind == "TEXT" && t.Name == "REGPROC":
		return literalAt(l, "TEXT", strings.TrimPrefix(l.Text, "pg_catalog."))
	case t.Name == "REGTYPE":
		return formatType(value, literalAt(e, "NULL", ""))
	case literal && (t.Name == "REGCLASS" || t.Name == "REGNAMESPACE") && l.Kind == "NULL":
		return value
	}
	return castTo(value, t)
}
