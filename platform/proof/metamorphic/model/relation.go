package model

import "slices"

// Op is a relational operation.
type Op string

// The operations, with the columns that they return.
const (
	Scan      Op = "scan"       // the columns of Table
	Values    Op = "values"     // Rows
	Filter    Op = "filter"     // the input
	Project   Op = "project"    // Exprs
	Aggregate Op = "aggregate"  // Keys, then Calls. Kind is empty, ROLLUP or CUBE
	Join      Op = "join"       // both inputs. Kind is INNER, LEFT, RIGHT or FULL
	Exists    Op = "exists"     // the first input. Kind is EXISTS or NOT EXISTS, or IN or NOT IN of the columns in Keys
	Subquery  Op = "subquery"   // the first input, and Calls[0] over the matching rows of the second
	AsOf      Op = "as of"      // the input and Table, at the time in column Time, or at processing time if Time is -1
	Set       Op = "set"        // Kind is UNION, INTERSECT or EXCEPT, optionally with ALL
	Unnest    Op = "unnest"     // the input, and an element of column Keys[0]. Kind is INNER or LEFT
	TopN      Op = "top-n"      // the input, and the rank if there is one more type. Kind is the ranking function
	Sort      Op = "sort"       // the input, and only Limit rows unless that is 0
	Over      Op = "over"       // the input, then Calls. Kind is ROWS or RANGE
	Window    Op = "window"     // the input, window_start, window_end and window_time. Kind is the window function
	Match     Op = "match"      // Keys, then three measures for each of Pattern. Kind is the AFTER MATCH strategy
	Recursive Op = "recursive"  // the input, which is one integer, and its repeated halves
	Predict   Op = "predict"    // the input, and a model's prediction for column Keys[0]. Kind is the name of the model
	OnTime    Op = "on time"    // the rows of a Scan that are not late. Kind is WHERE, or empty if the next operator drops the others
	RoundTrip Op = "round trip" // the input, after TO_CHANGELOG and FROM_CHANGELOG. With Keys, as upserts by the first column
	Handoff   Op = "handoff"    // the input, after it has passed from one pipeline to another. Kind is topic or view
)

// Relation is a node of a query. Each operation uses only some of the fields.
type Relation struct {
	Op      Op
	Kind    string      `json:",omitempty"`
	Types   []Type      // of the result
	Inputs  []*Relation `json:",omitempty"`
	Table   int         `json:",omitempty"`
	Rows    []Row       `json:",omitempty"`
	Exprs   []*Expr     `json:",omitempty"`
	Where   *Expr       `json:",omitempty"` // over the columns of all inputs
	Keys    []int       `json:",omitempty"` // to group or partition by
	Order   []SortKey   `json:",omitempty"`
	Calls   []Call      `json:",omitempty"`
	Time    int         `json:",omitempty"` // in TopN and Over, 0 or a window time that partitions the rows too
	Pattern []Variable  `json:",omitempty"`
	// Limit is a number of rows, or the allowed lateness of a Window in milliseconds. In a Join of two scans, it is the
	// number of IDs per generation, and the state TTL separates rows unless their generations are equal or consecutive.
	Limit int `json:",omitempty"`
	// Shared makes all references to the node read one view, so that they see the same non-deterministic values.
	Shared bool `json:",omitempty"`
	// Size is the milliseconds of a window, a session gap, a RANGE frame or WITHIN, or the preceding rows of a frame.
	// 0 is unbounded.
	Size int64 `json:",omitempty"`
	Step int64 `json:",omitempty"` // milliseconds
	// Bound is the index in RankBounds of the condition of a TopN.
	Bound int `json:",omitempty"`
}

// The models of Predict, and the user-defined aggregate functions. The strict ones fail for one argument.
const (
	LenientModel = "lenient"
	StrictModel  = "strict"
	Total        = "total"
	StrictTotal  = "strict_total"
)

// RankBounds are the equivalent conditions that limit a rank. Their arguments are the rank and the limit.
var RankBounds = []string{"%s <= %d", "%[2]d >= %[1]s", "%s < %d + 1", "%s BETWEEN 1 AND %d", "%s - 1 < %d", "CAST(%s AS INT) <= %d"}

// SingleValue is the call of a Subquery that selects a column of at most one row.
const SingleValue = "SINGLE_VALUE"

// SortKey is an item of ORDER BY.
type SortKey struct {
	Column     int
	Descending bool `json:",omitempty"`
	// NullsHigh sorts NULL as the greatest value instead of the least.
	NullsHigh bool `json:",omitempty"`
}

// Call is a call of an aggregate or a window function.
type Call struct {
	Function string
	Column   int   // -1 if there is no argument
	Distinct bool  `json:",omitempty"`
	Filter   *Expr `json:",omitempty"`
	// Unordered applies a function to the result that makes it independent of the order of the rows.
	Unordered bool `json:",omitempty"`
}

func (c Call) isStrict() bool { return c.Function == StrictTotal }

// Variable is an element of a pattern.
type Variable struct {
	Where     *Expr
	Min, Max  int  // Max is 0 if there is no limit
	Reluctant bool `json:",omitempty"`
}

// Walk visits the node and all nodes below it.
func (r *Relation) Walk(visit func(*Relation)) {
	visit(r)
	for _, in := range r.Inputs {
		in.Walk(visit)
	}
}

// Contains reports whether the node or one below it satisfies a condition.
func (r *Relation) Contains(wanted func(*Relation) bool) bool {
	return wanted(r) || slices.ContainsFunc(r.Inputs, func(in *Relation) bool { return in.Contains(wanted) })
}

// Has reports whether the node or one below it is one of the operations.
func (r *Relation) Has(ops ...Op) bool {
	return r.Contains(func(r *Relation) bool { return slices.Contains(ops, r.Op) })
}

// IsGlobal reports whether the node can return an aggregate of no rows.
func (r *Relation) IsGlobal() bool {
	return r.Op == Aggregate && (len(r.Keys) == 0 || r.Kind != "") || r.Op == Subquery || r.Kind == "NOT IN"
}

// CanFail reports whether an expression of the query can turn a row into a dead letter.
func (r *Relation) CanFail() bool {
	return r.Contains(func(r *Relation) bool {
		return r.Where != nil && r.Where.CanFail() || slices.ContainsFunc(r.Exprs, (*Expr).CanFail) ||
			r.Kind == StrictModel || slices.ContainsFunc(r.Calls, Call.isStrict) || slices.ContainsFunc(r.Pattern, func(v Variable) bool { return v.Where.CanFail() })
	})
}

func compareRows(order []SortKey, a, b Row) int {
	for _, key := range order {
		var c int
		switch x, y := a[key.Column], b[key.Column]; {
		case x != nil && y != nil:
			c = compare(x, y)
		case x == nil && y == nil:
		case (x == nil) == key.NullsHigh:
			c = 1
		default:
			c = -1
		}
		if key.Descending {
			c = -c
		}
		if c != 0 {
			return c
		}
	}
	return 0
}

// IsSorted reports whether rows are in an order.
func IsSorted(rows []Row, order []SortKey) bool {
	return slices.IsSortedFunc(rows, func(a, b Row) int { return compareRows(order, a, b) })
}

func sorted(rows []Row, order []SortKey) []Row {
	return slices.SortedStableFunc(slices.Values(rows), func(a, b Row) int { return compareRows(order, a, b) })
}

// partitionKeys returns the columns that partition a TopN or an Over.
func (r *Relation) partitionKeys() []int {
	if r.Time > 0 {
		return append(slices.Clone(r.Keys), r.Time)
	}
	return r.Keys
}

// partition groups rows by some columns, and keeps their order.
func partition(rows []Row, columns []int) (groups [][]Row) {
	index := map[string]int{}
	for _, row := range rows {
		key := Key(row.Pick(columns))
		if _, seen := index[key]; !seen {
			index[key], groups = len(groups), append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], row)
	}
	return groups
}

func extend(row Row, values ...Value) Row { return slices.Concat(row, values) }
