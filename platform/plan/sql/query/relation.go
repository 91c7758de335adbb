// Package query binds SQL queries to a logical plan. It resolves names to columns and clauses to
// relations, each with its types, changelog mode and window. It is independent of connectors,
// operators and job graphs.
package query

import (
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Column is a column of a relation. ID is unique within a statement, and expressions refer to it.
// Name is the visible name, which is empty for a hidden column.
type Column struct {
	ID   string
	Name string
	Type sqltype.Type
	Time bool // watermarks follow it
	Now  bool // it is PROCTIME()
}

func (c *Column) node() *expr.Node { return expr.Column(c.ID, c.Type) }

// Relation is a node of the logical plan.
type Relation struct {
	Columns []Column
	Changes bool    // rows may be taken back
	Bounded bool    // it ends
	Window  *Window // that each row belongs to; nil: none
	Op      Op
	// grouped is what GROUP BY takes in place of these rows; nil: them.
	grouped *Relation
}

// Window names the columns that hold a window.
type Window struct{ Start, End, Time string }

// Op is the operation that produces a relation.
type Op interface{ Inputs() []*Relation }

// The operations.
type (
	// Scan reads a table.
	Scan struct{ Table *Table }
	// Values are rows that stand in the query.
	Values struct{ Rows [][]*expr.Node }
	// Calc computes its columns and keeps the rows where a condition is true.
	Calc struct {
		In     *Relation
		Where  *expr.Node   // nil: all rows
		Values []*expr.Node // by column
	}
	// Windows gives each row once for each of its windows.
	Windows struct {
		In                  *Relation
		Kind                string // tumble, hop, cumulate
		Time                string
		Size, Slide, Offset int64 // microseconds
	}
	// Sessions groups rows that follow each other closely.
	Sessions struct {
		In    *Relation
		Time  string
		Gap   int64
		Keys  []string
		Calls []Call
	}
	// Group aggregates. Without keys there is one group.
	Group struct {
		In    *Relation
		Keys  []string
		Calls []Call
		// Close is the key that holds the time of the window whose end results wait for.
		Close string
		TTL   int64 // milliseconds after which a group that gets no row is forgotten; 0: as for the whole text
	}
	// Join joins rows whose keys are equal and for which a condition is true.
	Join struct {
		Kind        string // inner, left, right, full, semi, anti
		Left, Right *Relation
		Keys        [2][]string // none: each row meets each
		NullsMatch  []int
		Condition   *expr.Node
		Close       [2]string
		Within      *Within  // nil: rows may lie apart in time as far as they like
		TTL         [2]int64 // milliseconds for which the rows of a side are kept; 0: as for the whole text
	}
	// Rank numbers the rows of each group by an order.
	Rank struct {
		In          *Relation
		Keys        []string
		Order       []Sort
		First, Last int64
		Number      string // the column with the number
		LastWins    bool
		Close       string
		AtEnd       bool
	}
	// Union has the rows of all, whose columns are its own.
	Union struct{ In []*Relation }
	// Repeat gives each row as often as a column says.
	Repeat struct {
		In    *Relation
		Times string
	}
	// Over gives each row what functions give over the rows of its key before it.
	Over struct {
		In    *Relation
		Keys  []string
		Time  string // in whose order rows come; empty: at the end, in that of Order
		Order []Sort
		Rows  bool
		Frame
		Calls  []Call
		Places []Place
		Live   bool   // results come at once and are corrected
		Then   []Sort // orders rows that have the same Time
	}
	// Match finds rows that follow each other as a pattern says. Columns in the
	// specification have ids.
	Match struct {
		In   *Relation
		Keys []string
		Spec match.Config
	}
	// Versions joins rows with what the other side held at their time; without
	// times, with what it holds at its end.
	Versions struct {
		// Asks: the other side is a table that is asked for the rows of a key as rows come,
		// and not read.
		Asks        bool
		Left, Right *Relation
		Keys        [2][]string
		Times       [2]string
		Keep        bool
		Condition   *expr.Node
	}
	// Apply has the rows that a function of a module makes of tables, whose visible
	// columns it finds by their names.
	Apply struct {
		Function *Function
		In       []*Relation
		Names    []string // of the function's inputs; empty: by their order
	}
	// Unnest gives a row for each element of a column.
	Unnest struct {
		In      *Relation
		Column  string
		As      []string
		Number  string
		Keep    bool
		Counted bool
		Where   *expr.Node // on what elements make; nil: all are wanted
	}
)

// Frame is the frame of a window function. Following rows are available only at the end of the
// input.
type Frame struct {
	Preceding int64 // -1: to the first
	Skips     int64 // it begins so far behind the row
	Following int64 // negative: it ends before the row
	ToLast    bool
}

// Place is a window function that depends on a row's position.
type Place struct {
	Fn, Column, Default string
	Offset              int64
	ID                  string
}

// Sort is a sort column.
type Sort struct {
	Column     string
	Descending bool
	NullsApart bool
}

// Call is an aggregate over a column, or over rows if the column is empty.
type Call struct {
	Fn, Column, Filter string
	Distinct           bool
	Separator          string
	Fractions          []float64 // of PERCENTILE
	Several            bool      // and the result is an array of them
	ID                 string    // of the result
}

// Inputs implements Op.
func (*Scan) Inputs() []*Relation { return nil }

// Inputs implements Op.
func (*Values) Inputs() []*Relation { return nil }

// Inputs implements Op.
func (o *Calc) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Windows) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Sessions) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Group) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Join) Inputs() []*Relation { return []*Relation{o.Left, o.Right} }

// Inputs implements Op.
func (o *Rank) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Union) Inputs() []*Relation { return o.In }

// Inputs implements Op.
func (o *Repeat) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Over) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Match) Inputs() []*Relation { return []*Relation{o.In} }

// Inputs implements Op.
func (o *Versions) Inputs() []*Relation {
	if o.Asks {
		return []*Relation{o.Left}
	}
	return []*Relation{o.Left, o.Right}
}

// Inputs implements Op.
func (o *Apply) Inputs() []*Relation { return o.In }

// Inputs implements Op.
func (o *Unnest) Inputs() []*Relation { return []*Relation{o.In} }

// Find returns the column with an ID.
func (r *Relation) Find(id string) *Column {
	for i := range r.Columns {
		if r.Columns[i].ID == id {
			return &r.Columns[i]
		}
	}
	return nil
}

// Visible returns the columns that are not hidden.
func (r *Relation) Visible() []Column {
	var out []Column
	for _, c := range r.Columns {
		if c.Name != "" {
			out = append(out, c)
		}
	}
	return out
}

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
}
