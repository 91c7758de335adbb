package syntax

// Query is a complete query, including WITH, ORDER BY and LIMIT.
type Query struct {
	Span
	With  []CommonTable
	Body  Body
	Order []Order
	Limit Expr
	Skip  Expr
	// Postgres is set on an outermost query whose implicit conversions follow PostgreSQL.
	Postgres bool
	// Embedded is the source of a query in PostgreSQL's dialect within a Flink script. Its positions are those of the script.
	Embedded *Source
}

// CommonTable is a table of a WITH clause.
type CommonTable struct {
	Name    Name
	Columns []Name
	Query   *Query
	// Recursive is set if the query can reference the table itself.
	Recursive bool
	Key       *RecursionKey // nil without USING KEY
}

// RecursionKey is USING KEY (columns, MIN(column)), or the same with MAX.
type RecursionKey struct {
	Span
	Columns []Name
	Extreme Name // empty if it is missing
	Max     bool
}

// Body is a Select, a Values or a SetOperation.
type Body interface {
	Node
	body()
}

type queryBody struct{ Span }

func (queryBody) body() {}

// The bodies of queries.
type (
	// Select is SELECT … FROM ….
	Select struct {
		queryBody
		Distinct   bool
		DistinctOn []Expr // if set, Distinct is false
		Items      []Item
		From       Table // nil means one row without columns
		Where      Expr
		Group      []Expr
		Grouped    bool // there is a GROUP BY clause, which can be empty
		Having     Expr
		Qualify    Expr
		Windows    []NamedWindow
		Lifetimes  []Option // the STATE_TTL hint, by table name
		// LookupRetry is the option of a LOOKUP hint that repeats a lookup without a result, or nil.
		LookupRetry *Name
	}
	// Values is a list of rows.
	Values struct {
		queryBody
		Rows [][]Expr
	}
	// SetOperation is UNION, INTERSECT or EXCEPT.
	SetOperation struct {
		queryBody
		Kind        string
		All         bool
		Left, Right Body
	}
	// Nested is a query in parentheses.
	Nested struct {
		queryBody
		Query *Query
	}
)

// Item is a column of the result.
type Item struct {
	Value Expr
	As    *Name
}

// NamedWindow is a window of a WINDOW clause.
type NamedWindow struct {
	Name Name
	Over Over
}
