package syntax

// Node is a node of a syntax tree with its source position.
type Node interface{ At() Span }

// Name is an identifier without its quotes.
type Name struct {
	Span
	Text string
}

// Expr is an expression.
type Expr interface {
	Node
	expr()
}

type expression struct{ Span }

func (expression) expr() {}

// The expressions.
type (
	// Column is a name with one or more parts: a column, a qualified column, or a field.
	Column struct {
		expression
		Parts []Name
	}
	// Star is * or table.*, in a select list or in COUNT(*).
	Star struct {
		expression
		Table []Name
	}
	// Literal is a value. Kind is NUMBER, TEXT, BYTES, BOOLEAN, NULL, DATE, TIME, TIMESTAMP or INTERVAL.
	Literal struct {
		expression
		Kind string
		Text string
		Unit string // of an interval, such as DAY or DAY TO SECOND

		hasPrecision bool // unexported, so that Text ignores it
	}
	// Call is a function, an operator or another form with arguments, under its name in package expr.
	Call struct {
		expression
		Name     Name
		Args     []Expr
		Distinct bool
		Filter   Expr  // FILTER (WHERE …)
		Over     *Over // a window function
		Operator bool  // it was not written as NAME(…)
		// Fold is the stateful aggregate UDF whose arguments this call collects, if any.
		Fold *CreateFunction

		// Order is the ORDER BY of an aggregate, after its arguments or in WITHIN GROUP.
		Order       []Order
		WithinGroup bool

		RespectNulls, IgnoreNulls bool

		parenthesized bool // unexported, so that Text ignores it
	}
	// Case is CASE; Operand may be nil.
	Case struct {
		expression
		Operand Expr
		Whens   []When
		Else    Expr
	}
	// Cast is CAST(value AS type) and TRY_CAST.
	Cast struct {
		expression
		Value Expr
		Type  Type
		Try   bool
		// Argument is set if the cast is implicit and converts an argument of a UDF. It names the argument in errors.
		Argument string
	}
	// In is value IN (list) or IN (query).
	In struct {
		expression
		Value Expr
		List  []Expr
		Query *Query
		Not   bool
		By    string // the comparison with the query's values; empty means =
	}
	// Subquery is a scalar subquery or an EXISTS test.
	Subquery struct {
		expression
		Query  *Query
		Exists bool
	}
	// Field is a part of a value: (x).y or x[i].
	Field struct {
		expression
		Of    Expr
		Name  Name
		Index Expr
	}
	// Items is ARRAY[…], MAP[…], ROW(…) or a list in parentheses.
	Items struct {
		expression
		Kind string
		List []Expr
	}
	// Placeholder is PostgreSQL's $1 in a statement that was parsed without arguments.
	Placeholder struct {
		expression
		Number int // counted from 1
	}
)

// Parenthesized reports whether the call or operation is written in parentheses.
func (c *Call) Parenthesized() bool { return c.parenthesized }

// When is a branch of CASE.
type When struct{ If, Then Expr }

// Over is the window of a window function.
type Over struct {
	Span
	Name      *Name // of WINDOW
	Partition []Expr
	Order     []Order
	Frame     string // normalized text; empty if there is no frame
	From, To  Bound
	Rows      bool
}

// Bound is a frame boundary: an offset before or after the row, or the current row.
type Bound struct {
	By        Expr
	Unbounded bool
	Following bool
}

// Order is an item of ORDER BY.
type Order struct {
	By         Expr
	Descending bool
	NullsLast  *bool
}

// Type is a type declaration.
type Type struct {
	Span
	Name      string // uppercase, in its long form
	Precision []int
	Of        []Type // of ARRAY, MAP and MULTISET
	Fields    []ColumnDefinition
	NotNull   bool
}

// HasPrecision reports whether the last unit of an interval has a precision, as in SECOND(0).
func (l *Literal) HasPrecision() bool { return l.hasPrecision }
