package dialect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Array is the suffix of an array parameter's type.
const Array = "[]"

// argumentTypes are the types that PostgreSQL infers for the arguments of functions. An empty type is text or unknown.
// SUBSTRING is missing because its untyped argument is a pattern.
var argumentTypes = map[string][]string{
	"ROUND": {"", "INT"}, "TRUNC": {"", "INT"}, "LEFT": {"", "INT"}, "RIGHT": {"", "INT"}, "REPEAT": {"", "INT"},
	"LPAD": {"", "INT"}, "RPAD": {"", "INT"}, "SUBSTR": {"", "INT", "INT"}, "SPLIT_PART": {"", "", "INT"},
	"LAG": {"", "INT"}, "LEAD": {"", "INT"}, "NTILE": {"INT"}, "CHR": {"INT"}, "MAKE_DATE": {"INT", "INT", "INT"},
}

// uniformOperators are the binary operators whose operands usually have the same type.
var uniformOperators = []string{"=", "<>", "<", "<=", ">", ">=", "LIKE", "ILIKE", "+", "-", "*", "/", "%"}

// ParameterTypes infers the SQL type of each parameter from the first occurrence whose context has one, and leaves the
// other types empty. A parameter is ambiguous if its occurrences would get different types.
func (s *Statement) ParameterTypes(session *SessionValues) (types []string, ambiguous []bool) {
	types, ambiguous = make([]string, s.Parameters), make([]bool, s.Parameters)
	if s.Parameters == 0 {
		return types, ambiguous
	}
	in := &inference{columnType: session.Type, types: map[*syntax.Placeholder]string{}}
	var all []*syntax.Placeholder
	syntax.Visitor{
		Query: func(q *syntax.Query) {
			in.assign(leftmost(q.Limit), "BIGINT")
			in.assign(leftmost(q.Skip), "BIGINT")
		},
		Select: func(s *syntax.Select) { in.conditions(s.Where, s.Having) },
		Table: func(t *syntax.Table) bool {
			if j, ok := (*t).(*syntax.Join); ok {
				in.conditions(j.On)
			}
			return true
		},
		Expr: func(e *syntax.Expr) bool {
			if p, ok := (*e).(*syntax.Placeholder); ok {
				all = append(all, p)
			}
			in.operands(*e)
			return true
		},
	}.Walk(s.tree())
	slices.SortFunc(all, func(a, b *syntax.Placeholder) int { return a.From - b.From })
	for _, p := range all {
		types[p.Number-1] = cmp.Or(types[p.Number-1], in.types[p])
	}
	for _, p := range all {
		ambiguous[p.Number-1] = ambiguous[p.Number-1] || in.types[p] != types[p.Number-1]
	}
	return types, ambiguous
}

// inference gives each occurrence of a parameter the type of its position, or else that of the nearest operand. The operand
// on its left takes precedence, so in n = $1 + d, the parameter has the type of n.
type inference struct {
	columnType func(column string) string
	types      map[*syntax.Placeholder]string
}

// assign sets the type of an expression if it is a parameter.
func (in *inference) assign(e syntax.Expr, kind string) {
	if p, ok := e.(*syntax.Placeholder); ok {
		in.types[p] = kind
	}
}

func (in *inference) conditions(list ...syntax.Expr) {
	for _, e := range list {
		in.assign(e, "BOOLEAN")
	}
}

// operands assigns types to the parameters among the operands of an expression.
func (in *inference) operands(e syntax.Expr) {
	switch e := e.(type) {
	case *syntax.Cast:
		in.assign(e.Value, typeName(e.Type))
	case *syntax.Case:
		in.branches(e)
	case *syntax.In:
		for _, item := range e.List {
			in.follows(e.Value, item)
		}
	case *syntax.Call:
		if e.Operator {
			in.operator(e.Name.Text, e.Args)
		} else {
			in.function(e.Name.Text, e.Args)
			in.conditions(e.Filter)
		}
	}
}

func (in *inference) operator(name string, args []syntax.Expr) {
	switch {
	case name == "AND", name == "OR", name == "NOT":
		in.conditions(args...)
	case name == "ANY", name == "ALL":
		if element, ok := strings.CutPrefix(in.simpleType(args[2]), "ARRAY<"); ok {
			in.assign(args[1], strings.TrimSuffix(strings.TrimSuffix(element, ">"), " NOT NULL"))
		}
		in.assign(args[2], cmp.Or(in.operandType(rightmost(args[1])), "STRING")+Array)
	case slices.Contains(uniformOperators, name):
		in.follows(args[0], args[1])
		if p, ok := rightmost(args[0]).(*syntax.Placeholder); ok {
			next := leftmost(args[1])
			if _, known := in.types[p]; !known && functionName(next) == "" {
				in.types[p] = in.operandType(next)
			}
		}
	}
}

// follows assigns types to the parameters at the start of right, from the end of left.
func (in *inference) follows(left, right syntax.Expr) {
	if bounds, ok := right.(*syntax.Call); ok && bounds.Operator && (bounds.Name.Text == "LEAST" || bounds.Name.Text == "GREATEST") { // BETWEEN SYMMETRIC
		in.follows(left, bounds.Args[0])
		right = bounds.Args[1]
	}
	if p, ok := leftmost(right).(*syntax.Placeholder); ok {
		in.types[p] = in.operandType(rightmost(left))
	}
	if isRow(left) && isRow(right) {
		fields, values := left.(*syntax.Items).List, right.(*syntax.Items).List
		for i := range min(len(fields), len(values)) {
			in.assign(values[i], in.simpleType(fields[i]))
		}
	}
}

func (in *inference) function(name string, args []syntax.Expr) {
	for i, a := range args {
		p, ok := a.(*syntax.Placeholder)
		switch {
		case !ok:
		case i < len(argumentTypes[name]):
			in.types[p] = argumentTypes[name][i]
		case name == "COALESCE", name == "NULLIF", name == "GREATEST", name == "LEAST":
			in.types[p] = in.operandType(rightmost(args[(i+len(args)-1)%len(args)]))
		}
	}
}

// branches assigns types to the conditions of a CASE, and to its results if the other results have one type.
func (in *inference) branches(e *syntax.Case) {
	condition := "BOOLEAN"
	if e.Operand != nil {
		condition = in.simpleType(e.Operand)
	}
	results := []syntax.Expr{e.Else}
	for _, w := range e.Whens {
		in.assign(w.If, condition)
		results = append(results, w.Then)
	}
	var types []string
	for _, result := range results {
		if _, parameter := result.(*syntax.Placeholder); result != nil && !parameter && !isNullLiteral(result) {
			types = append(types, in.simpleType(result))
		}
	}
	if types = slices.Compact(types); len(types) == 1 {
		for _, result := range results {
			in.assign(result, types[0])
		}
	}
}

// simpleType returns the type of a column or a literal number, and an empty string for any other expression.
func (in *inference) simpleType(e syntax.Expr) string {
	if name := columnName(e); name != "" {
		return in.columnType(name)
	}
	l, ok := e.(*syntax.Literal)
	if !ok || l.Kind != "NUMBER" {
		return ""
	}
	if _, err := strconv.ParseInt(l.Text, 10, 32); err == nil {
		return "INT"
	}
	if _, err := strconv.ParseInt(l.Text, 10, 64); err == nil {
		return "BIGINT"
	}
	return "DECIMAL"
}

// operandType returns the type of a column, a cast or a common aggregate, and an empty string for any other expression.
func (in *inference) operandType(e syntax.Expr) string {
	switch e := e.(type) {
	case *syntax.Column:
		return in.simpleType(e)
	case *syntax.Cast:
		if e.Type.Name == "VARCHAR" { // which has the operators of text
			return "STRING"
		}
		return typeName(e.Type)
	case *syntax.Call:
		if e.Operator || len(e.Args) != 1 || e.Over != nil || e.Filter != nil {
			return ""
		}
		switch e.Name.Text {
		case "COUNT":
			return "BIGINT"
		case "MIN", "MAX":
			return in.operandType(rightmost(e.Args[0]))
		case "SUM", "AVG":
			if argument := in.operandType(rightmost(e.Args[0])); argument == "DOUBLE" || argument == "FLOAT" {
				return "DOUBLE"
			}
			return "DECIMAL"
		}
	}
	return ""
}

// chain returns the operands of an arithmetic operator or a concatenation without parentheses, and otherwise nil.
func chain(e syntax.Expr) []syntax.Expr {
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || c.Parenthesized() || !slices.Contains([]string{"+", "-", "*", "/", "%", "||", "NEGATE"}, c.Name.Text) {
		return nil
	}
	return c.Args
}

// leftmost returns the first operand of a chain of binary operators.
func leftmost(e syntax.Expr) syntax.Expr {
	for operands := chain(e); len(operands) == 2; operands = chain(e) {
		e = operands[0]
	}
	return e
}

// rightmost returns the last operand of a chain of operators.
func rightmost(e syntax.Expr) syntax.Expr {
	for operands := chain(e); operands != nil; operands = chain(e) {
		e = operands[len(operands)-1]
	}
	return e
}

// typeName returns a type in the form that TypeOf reads, with the suffix Array for an array.
func typeName(t syntax.Type) string {
	switch {
	case t.Name == "ARRAY" && len(t.Of) == 1:
		return typeName(t.Of[0]) + Array
	case t.Precision == nil:
		return t.Name
	}
	return t.Name + strings.NewReplacer("[", "(", "]", ")", " ", ", ").Replace(fmt.Sprint(t.Precision))
}

// ArgumentsAffectTypes reports whether the length, precision or scale of a result column can depend on the values of the
// parameters. It cannot if none of them precedes the WHERE clause of a plain query.
func (s *Statement) ArgumentsAffectTypes() bool {
	if s.Parameters == 0 {
		return false
	}
	q := s.query()
	return q == nil || plainSelect(q) == nil || plainSelect(q).Where == nil || s.FirstParameter() < plainSelect(q).Where.At().From
}
