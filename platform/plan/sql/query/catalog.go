package query

import (
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Table is a table that a query references by name.
type Table struct {
	Name    string
	Columns []Field
	// Time is the column that watermarks follow, and Watermark how.
	Time      string
	Watermark *expr.Node
	Key       []string
	Changes   bool
	Bounded   bool
	Asked     bool // its rows can be asked for by a key
	// LookupByKey is set if lookups require the table's whole key. LookupKey is that key, if it is declared.
	LookupByKey bool
	LookupKey   []string
	// Source is whatever the catalog knows of it.
	Source any
}

// Field is a physical or computed column of a table.
type Field struct {
	Name  string
	Type  sqltype.Type
	Value *expr.Node // over the columns that are read, by their names; nil: it is read
}

// Function is a user-defined table or scalar function.
type Function struct {
	Value                  *scalar.Function // nil: it takes tables
	Name, Module, Function string
	At                     syntax.Node
	Columns                []Field
	Time                   string // the column that watermarks follow; empty: none
	Endpoints              []pipelinespec.Endpoint
	Limits                 pipelinespec.FunctionLimits
	NotDeterministic       bool // it is declared so
}

// Catalog resolves table names.
type Catalog interface {
	// Table gives a table by its name, or nil; an error is the reason why it cannot be read.
	Table(name string) (*Table, error)
	// With gives it with other options than it was made with.
	With(name syntax.Name, options []syntax.Option) (*Table, error)
	// ByClock gives it with rows whose time is when they are read.
	ByClock(t *Table) *Table
	Names() []string
	// UnknownHint returns the hint for a name that is not a table, given the names in scope.
	UnknownHint(name string, names []string) string
}
