package syntax

// Table is an item of a FROM clause.
type Table interface {
	Node
	table()
}

type relation struct {
	Span
	As      *Name
	Columns []Name
}

func (relation) table() {}

// The tables.
type (
	// TableName references a table by name.
	TableName struct {
		relation
		Parts   []Name
		Written string   // the last part as it is written, if it can differ from Parts
		Options []Option // from a hint; they override those of CREATE TABLE
		AsOf    Expr     // FOR SYSTEM_TIME AS OF
	}
	// TableQuery is a subquery in FROM.
	TableQuery struct {
		relation
		Query   *Query
		Lateral bool
	}
	// TableCall is a call of a table function: TUMBLE, HOP, UNNEST, ….
	TableCall struct {
		relation
		Name    Name
		Args    []TableArgument
		Lateral bool
		Number  bool // WITH ORDINALITY: the last column is the element's position
	}
	// Match is MATCH_RECOGNIZE over a table.
	Match struct {
		relation
		Of        Table
		Partition []Expr
		Order     []Order
		Measures  []Item
		AllRows   bool
		Skip      *SkipTo // nil without AFTER MATCH
		Pattern   []PatternPart
		Absent    *Name // the variable of a final [^B]
		Timeouts  bool  // SHOW TIMEOUT MATCHES
		Within    Expr
		Define    []Definition
	}
	// Join joins two tables.
	Join struct {
		relation
		Kind        string // INNER, LEFT, RIGHT, FULL, CROSS
		Natural     bool
		Left, Right Table
		On          Expr
		Using       []Name
	}
)

// SkipTo is the AFTER MATCH strategy: PAST LAST ROW, TO NEXT ROW, or TO FIRST and TO LAST of a
// variable.
type SkipTo struct {
	Span
	Where    string
	Variable Name
}

// PatternPart is a pattern variable or a group, with its quantifier. Most is 0 if there is no upper bound.
type PatternPart struct {
	Span
	Name        Name            // of a variable
	Choices     [][]PatternPart // of a group: its alternatives, or the arguments of PERMUTE
	Permute     bool
	Least, Most int
	Reluctant   bool
}

// Definition is a variable of DEFINE.
type Definition struct {
	Name      Name
	Condition Expr
}

// TableArgument is a table, DESCRIPTOR(columns) or a value.
type TableArgument struct {
	Span
	Name       *Name // name => value
	Table      Table
	Partition  []Expr
	Order      []Expr // only in FROM_CHANGELOG
	Descriptor []Name
	Model      *Name
	Value      Expr
}
