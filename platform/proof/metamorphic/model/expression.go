package model

import (
	"errors"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Expr is a scalar expression.
type Expr struct {
	Op     string // a key of operators, or one of the constants below
	Type   Type
	Args   []*Expr `json:",omitempty"`
	Column int     `json:",omitempty"`
	Value  Row     `json:",omitempty"` // the literal, as its only item
	// Template is the SQL of a call, in which $0 stands for the argument.
	Template string `json:",omitempty"`
}

// The expressions that are not in the table of operators.
const (
	OpColumn  = "column"
	OpLiteral = "literal"
	OpNow     = "now"
	// OpCall is a built-in function that the model does not implement; see Evaluator.Constant.
	OpCall = "call"
)

// Column returns a reference to an input column.
func Column(i int, t Type) *Expr { return &Expr{Op: OpColumn, Type: t, Column: i} }

// Literal returns a constant.
func Literal(t Type, v Value) *Expr { return &Expr{Op: OpLiteral, Type: t, Value: Row{v}} }

// Apply returns a call of an operator.
func Apply(op string, t Type, args ...*Expr) *Expr { return &Expr{Op: op, Type: t, Args: args} }

// operator defines an operation. In its SQL, $0 to $2 stand for the arguments and $T for the result type.
type operator struct {
	flink, duckDB string // duckDB is empty if it is the same
	seesNull      bool   // otherwise, the result is NULL if an argument is
	// apply returns the result, or an error if the row fails. If it is nil, each result is greater than all earlier ones.
	apply func(t Type, a Row) Value
}

var errRow = errors.New("the expression fails for this row")

var operators = map[string]operator{
	"=":  comparison("=", func(c int) bool { return c == 0 }),
	"<>": comparison("<>", func(c int) bool { return c != 0 }),
	"<":  comparison("<", func(c int) bool { return c < 0 }),
	"<=": comparison("<=", func(c int) bool { return c <= 0 }),
	">":  comparison(">", func(c int) bool { return c > 0 }),
	">=": comparison(">=", func(c int) bool { return c >= 0 }),
	"same": {flink: "($0 IS NOT DISTINCT FROM $1)", seesNull: true, apply: func(_ Type, a Row) Value {
		return a[0] == nil && a[1] == nil || a[0] != nil && a[1] != nil && compare(a[0], a[1]) == 0
	}},
	"in": {flink: "($0 IN ($1, $2))", seesNull: true, apply: func(_ Type, a Row) Value {
		return logic(true, equal(a[0], a[1]), equal(a[0], a[2]))
	}},
	"is null":  {flink: "($0 IS NULL)", seesNull: true, apply: func(_ Type, a Row) Value { return a[0] == nil }},
	"and":      {flink: "($0 AND $1)", seesNull: true, apply: func(_ Type, a Row) Value { return logic(false, a...) }},
	"or":       {flink: "($0 OR $1)", seesNull: true, apply: func(_ Type, a Row) Value { return logic(true, a...) }},
	"not":      {flink: "(NOT $0)", apply: func(_ Type, a Row) Value { return a[0] == false }},
	"case":     {flink: "CASE WHEN $0 THEN $1 ELSE $2 END", seesNull: true, apply: func(_ Type, a Row) Value { return choose(a[0] == true, a[1], a[2]) }},
	"coalesce": {flink: "COALESCE($0, $1)", seesNull: true, apply: func(_ Type, a Row) Value { return choose(a[0] != nil, a[0], a[1]) }},
	"nullif":   {flink: "NULLIF($0, $1)", seesNull: true, apply: func(_ Type, a Row) Value { return choose(equal(a[0], a[1]) == true, nil, a[0]) }},

	"+": arithmetic("+", (*big.Rat).Add),
	"-": arithmetic("-", (*big.Rat).Sub),
	"*": arithmetic("*", (*big.Rat).Mul),
	"/": {flink: "($0 / $1)", duckDB: "CASE WHEN $1 = 0 AND $0 IS NOT NULL THEN error('division by zero') ELSE $0 // $1 END", apply: divide},
	"guarded /": {flink: "CASE WHEN $1 <> 0 THEN $0 / $1 END", duckDB: "($0 // NULLIF($1, 0))", apply: func(t Type, a Row) Value {
		return choose(a[1] == int64(0), nil, divide(t, a))
	}},
	"negate": {flink: "(- $0)", apply: func(_ Type, a Row) Value { return -a[0].(float64) }},
	"cast":   {flink: "CAST($0 AS $T)", apply: cast},
	"try_cast": {flink: "TRY_CAST($0 AS $T)", apply: func(t Type, a Row) Value {
		return choose(cast(t, a) == Value(errRow), nil, cast(t, a))
	}},

	"concat": {flink: "($0 || $1)", apply: func(_ Type, a Row) Value { return a[0].(string) + a[1].(string) }},
	"length": {flink: "CHAR_LENGTH($0)", duckDB: "length($0)::INT", apply: func(_ Type, a Row) Value {
		return int64(utf8.RuneCountInString(a[0].(string)))
	}},
	"prefix": {flink: "SUBSTRING($0, 1, 2)", apply: func(_ Type, a Row) Value {
		runes := []rune(a[0].(string))
		return string(runes[:min(2, len(runes))])
	}},
	"like": {flink: "($0 LIKE '%a%')", apply: func(_ Type, a Row) Value { return strings.Contains(a[0].(string), "a") }},

	"array": {flink: "ARRAY[$0, $1]", duckDB: "[$0, $1]", seesNull: true, apply: func(_ Type, a Row) Value { return a }},
	"size":  {flink: "CARDINALITY($0)", duckDB: "len($0)::INT", apply: func(_ Type, a Row) Value { return int64(len(a[0].(Row))) }},
	"second": {flink: "$0[2]", duckDB: "($0)[2]", apply: func(_ Type, a Row) Value {
		return append(slices.Clone(a[0].(Row)), nil, nil)[1]
	}},
	"field": {flink: "$0.f0", duckDB: "($0).f0", apply: func(_ Type, a Row) Value { return a[0].(Row)[0] }},
	"entry": {flink: "$0[$1]", duckDB: "($0)[$1]", apply: func(_ Type, a Row) Value {
		for _, entry := range a[0].(Entries) {
			if Key(entry[0]) == Key(a[1]) {
				return entry[1]
			}
		}
		return nil
	}},

	"minute": {flink: "FLOOR($0 TO MINUTE)", duckDB: "date_trunc('minute', $0)", apply: func(_ Type, a Row) Value {
		return floor(a[0].(int64), 60_000_000)
	}},
	// The second argument is a literal number of seconds.
	"plus seconds": {flink: "($0 + INTERVAL '$V' SECOND(3))", duckDB: "($0 + to_seconds($V))", apply: func(_ Type, a Row) Value {
		return a[0].(int64) + a[1].(int64)*1_000_000
	}},
	"minus seconds": {flink: "TIMESTAMPADD(SECOND, -$V, $0)", duckDB: "($0 - to_seconds($V))", apply: func(_ Type, a Row) Value {
		return a[0].(int64) - a[1].(int64)*1_000_000
	}},
	"seconds between": {flink: "TIMESTAMPDIFF(SECOND, $0, $1)", duckDB: "((epoch_us($1) - epoch_us($0)) // 1000000)", apply: func(_ Type, a Row) Value {
		return (a[1].(int64) - a[0].(int64)) / 1_000_000
	}},

	// A query can only compare the results of these calls with each other.
	"uuid": {flink: "UUID()"}, "ticket": {flink: "ticket('')"}, "processing time": {flink: "PROCTIME()"},

	// These are user-defined functions. The strict ones fail for one argument, and the brackets come from an endpoint.
	"triple": {flink: "triple($0)", apply: func(_ Type, a Row) Value { return 3 * a[0].(int64) }},
	"strict triple": {flink: "strict_triple($0)", apply: func(_ Type, a Row) Value {
		return choose(a[0] == rejectedNumber, errRow, 3*a[0].(int64))
	}},
	"bracket":        {flink: "bracket($0)", apply: func(_ Type, a Row) Value { return bracket(a[0], false) }},
	"strict bracket": {flink: "strict_bracket($0)", apply: func(_ Type, a Row) Value { return bracket(a[0], true) }},
}

// The arguments for which strict functions and models fail.
const (
	rejectedNumber int64 = 2
	RejectedString       = "b"
)

func bracket(v Value, strict bool) Value {
	if v == nil {
		return nil
	}
	return choose(strict && v == RejectedString, errRow, "<"+v.(string)+">")
}

func choose(condition bool, yes, no Value) Value {
	if condition {
		return yes
	}
	return no
}

// floor rounds n down to a multiple of step.
func floor(n, step int64) int64 { return n - (n%step+step)%step }

func comparison(symbol string, holds func(int) bool) operator {
	return operator{flink: "($0 " + symbol + " $1)", apply: func(_ Type, a Row) Value {
		if isNaN(a[0]) || isNaN(a[1]) {
			return symbol == "<>"
		}
		return holds(compare(a[0], a[1]))
	}}
}

func equal(a, b Value) Value {
	if a == nil || b == nil {
		return nil
	}
	return !isNaN(a) && compare(a, b) == 0
}

// logic is OR if dominant is true, and otherwise AND.
func logic(dominant bool, values ...Value) Value {
	if slices.Contains(values, Value(dominant)) {
		return dominant
	}
	return choose(slices.Contains(values, nil), nil, !dominant)
}

func arithmetic(symbol string, exact func(z, a, b *big.Rat) *big.Rat) operator {
	return operator{flink: "($0 " + symbol + " $1)", apply: func(t Type, a Row) Value {
		result := exact(new(big.Rat), rational(a[0]), rational(a[1]))
		if t.Kind == Decimal {
			return result
		}
		return fit(result.Num(), t)
	}}
}

func divide(t Type, a Row) Value {
	if a[1] == int64(0) {
		return errRow
	}
	return fit(new(big.Int).Quo(big.NewInt(a[0].(int64)), big.NewInt(a[1].(int64))), t)
}

// cast converts integers to numbers and strings, decimals to decimals, and strings to integers.
func cast(t Type, a Row) Value {
	switch v := a[0].(type) {
	case string:
		n, err := strconv.ParseInt(v, 10, t.Bits())
		return choose(err == nil, n, errRow)
	case int64:
		switch {
		case t.Bits() > 0:
			return fit(big.NewInt(v), t)
		case t.Kind == Double:
			return float64(v)
		case t.Kind == String:
			return strconv.FormatInt(v, 10)
		}
	}
	return round(rational(a[0]), t.Scale)
}

// Contains reports whether the expression or one of its arguments is an operation.
func (e *Expr) Contains(op string) bool {
	return e.Op == op || slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Contains(op) })
}

// CanFail reports whether the expression can turn a row into a dead letter.
func (e *Expr) CanFail() bool {
	return e.Op == "/" || e.Op == OpCall || strings.HasPrefix(e.Op, "strict") ||
		e.Op == "cast" && e.Args[0].Type.Kind == String || slices.ContainsFunc(e.Args, (*Expr).CanFail)
}

// value returns the value of an expression, errRow or errOverflow.
func (ev *Evaluator) value(e *Expr, row Row) Value {
	switch e.Op {
	case OpColumn:
		return row[e.Column]
	case OpLiteral:
		return e.Value[0]
	case OpNow:
		return ev.Now
	}
	args := make(Row, len(e.Args))
	for i, arg := range e.Args {
		if isSkipped := e.Op == "case" && i > 0 && (args[0] == true) != (i == 1) || e.Op == "coalesce" && args[0] != nil; !isSkipped {
			args[i] = ev.value(arg, row)
		}
	}
	if at := slices.IndexFunc(args, fails); at >= 0 {
		switch {
		case e.Op == "case", e.Op == "coalesce":
		case e.Op == OpCall, e.Op == "guarded /", operators[e.Op].seesNull, slices.Contains(args, nil):
			ev.avoidable++
		}
		return args[at]
	}
	if e.Op == OpCall {
		v, ok := ev.Constant(e.Template, Flink.Literal(e.Args[0].Type, args[0]), !ev.Wraps)
		return choose(ok, v, errRow)
	}
	op := operators[e.Op]
	if op.apply == nil {
		ev.serial++
		return ev.serial
	}
	if !op.seesNull && slices.ContainsFunc(args, func(v Value) bool { return v == nil }) {
		return nil
	}
	return ev.checked(op.apply(e.Type, args))
}
