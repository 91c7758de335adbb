package syntax

// Statement is a SQL statement.
type Statement interface {
	Node
	statement()
}

type sentence struct{ Span }

func (sentence) statement() {}

// The statements.
type (
	// Show is a query whose rows are shown.
	Show struct {
		sentence
		Query *Query
	}
	// Insert writes a query's rows into a table.
	Insert struct {
		sentence
		Into      []Name
		Options   []Option   // of a hint
		Partition []Assigned // columns with the same value in all rows
		Columns   []Name
		Query     *Query
	}
	// Assigned is a column and its value.
	Assigned struct {
		Name  Name
		Value Expr
	}
	// CreateTable describes a table.
	CreateTable struct {
		sentence
		Name      []Name
		Temporary bool
		IfMissing bool
		Replace   bool
		Like      []Name          // the table whose definition is copied
		Without   map[string]bool // the excluded features: ALL, GENERATED, OPTIONS, WATERMARKS, …
		Columns   []ColumnDefinition
		Key       []Name
		Watermark *Watermark
		Folders   []Name // PARTITIONED BY
		Options   []Option
		Comment   string
		Query     *Query // the query of CREATE TABLE AS, or nil
	}
	// Drop removes an object.
	Drop struct {
		sentence
		What      string
		Temporary bool
		Name      []Name
		IfPresent bool
		Cascade   bool
	}
	// CreateView names a query. The result of a materialized view is stored.
	CreateView struct {
		sentence
		Name         []Name
		Temporary    bool
		Materialized bool
		IfMissing    bool
		Replace      bool
		Force        bool // the replacement rebuilds the view from whatever input remains
		Cascade      bool // the replacement may break readers
		Columns      []Name
		Comment      string
		Options      []Option
		Query        *Query
		Text         string // the query as it was written
	}
	// CreateFunction declares a user-defined function, which either takes tables and
	// returns a table, or returns a value.
	CreateFunction struct {
		sentence
		Name   Name
		Takes  []ColumnDefinition // the arguments of a function that returns a value
		Gives  *Type              // the return type; nil for a table function
		Varies bool               // non-deterministic
		// Aggregate is set for an aggregate function. Its calls are parsed as calls with an array of the arguments of
		// all rows in the group.
		Aggregate bool
		State     bool               // the aggregate keeps its own state, so it receives each value once
		Columns   []ColumnDefinition // of the returned table
		Time      *Name              // the event-time column, or nil
		Language  Name
		As        Name // module#function, or the body of an inline function
		Options   []Option
		Replace   bool // OR REPLACE
		IfMissing bool // IF NOT EXISTS
		Temporary bool
	}
	// Set sets an option.
	Set struct {
		sentence
		Option Option
	}
	// Explain shows what a statement would run.
	Explain struct {
		sentence
		What Statement
	}
	// Alter changes a table, or a view.
	Alter struct {
		sentence
		View, Materialized bool
		Name               []Name
		IfPresent          bool
		Change             Change
	}
	// Look is SHOW or DESCRIBE: it lists TABLES, FUNCTIONS or a table's COLUMNS, or its CREATE statement.
	Look struct {
		sentence
		What string
		Name []Name
		Like string // a pattern that names must match; empty matches all
		Not  bool   // NOT LIKE
		View bool   // SHOW CREATE VIEW rather than SHOW CREATE TABLE
	}
	// Other is a statement of which only the first words are parsed, so that it can be rejected by name.
	Other struct {
		sentence
		Words string
	}
)

// Change is an action of ALTER.
type Change interface{ change() }

// The changes.
type (
	// Rename renames a table or one of its columns.
	Rename struct {
		Column *Name // nil for the table itself
		To     Name
	}
	// Put adds or replaces parts of a definition.
	Put struct {
		Instead bool // MODIFY
		Parts   CreateTable
		Places  []Place // of the columns
	}
	// Take drops columns, the key or the watermark.
	Take struct {
		Columns        []Name
		Key, Watermark bool
	}
	// SetOptions sets or resets options of a table.
	SetOptions struct {
		Options []Option
		Reset   []Option // by their keys
	}
	// Ask replaces the query of a view.
	Ask struct {
		Query *Query
		Text  string
	}
)

func (*Rename) change()     {}
func (*Put) change()        {}
func (*Take) change()       {}
func (*SetOptions) change() {}
func (*Ask) change()        {}

// Place is the position of a column in ALTER TABLE. The default is last.
type Place struct {
	First bool
	After *Name
}

// ColumnDefinition is a column of CREATE TABLE.
type ColumnDefinition struct {
	Span
	Name     Name
	Type     Type
	Value    Expr   // a computed column
	Metadata string // the metadata key; empty for other columns
	Virtual  bool
	Text     string // the source text after the name
	Comment  string
}

// Watermark is WATERMARK FOR column AS expression.
type Watermark struct {
	Span
	Column Name
	Value  Expr
	Text   string // of the expression, as it was written
}

// Option is 'key' = 'value'.
type Option struct {
	Span
	Key, Value string
}
