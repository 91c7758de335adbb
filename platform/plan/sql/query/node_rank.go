package query

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Rank numbers the rows of each key in an order, and keeps those from First to Last.
type Rank struct {
	In          *Relation
	Keys        []string
	Order       []Sort
	First, Last int64  // a Last of 0 means no limit
	Number      string // the column with the row number, or empty
	Ties        string // RANK or DENSE_RANK if rows that sort equally have the same number
	LastWins    bool   // of rows that sort equally, the latest comes first
	Close       string // the window time, if rows are emitted when their window ends
	AtEnd       bool   // rows are emitted at the end of the input
	// Final numbers all rows as the watermark passes them, so that none is ever retracted. It has no bounds.
	Final bool
	// Lasting exempts the state from the script's TTL, because the reader stores each row until it is retracted.
	Lasting bool
}

// Sort is a sort column.
type Sort struct {
	Column     string
	Descending bool
	NullsApart bool
}

// Inputs implements Op.
func (o *Rank) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Rank) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

// Restrict narrows First and Last by a comparison of the row number with a constant. It reports whether that
// replaces the condition.
func (o *Rank) Restrict(c *expr.Node) bool {
	if c.Op == expr.OpCall && c.Name == "OR" {
		o.restrictToAny(c.Args)
		return false
	}
	if o.Final || c.Op != expr.OpCall || len(c.Args) != 2 {
		return false
	}
	offset, isNumber := o.numberOffset(c.Args[0])
	n, ok := integer(c.Args[1])
	if !isNumber || !ok || offset != 0 && !isSmall(n) {
		return false
	}
	n -= offset
	first, last := int64(1), int64(0)
	switch c.Name {
	case "=":
		first, last = n, n
	case "<=":
		last = n
	case "<":
		last = n - 1
	case ">=":
		first = n
	case ">":
		first = n + 1
	default:
		return false
	}
	if last < 1 && c.Name[0] != '>' {
		return false // no row qualifies, which Last cannot express
	}
	o.First = max(o.First, first)
	if last > 0 && (o.Last == 0 || last < o.Last) {
		o.Last = last
	}
	return true
}

// numberOffset reports whether an expression is the row number plus a constant, and returns that constant.
func (o *Rank) numberOffset(n *expr.Node) (offset int64, ok bool) {
	if n.Op == expr.OpCall && n.Name == "CAST" && n.Type.Kind == sqltype.Int { // no partition has 2^31 rows
		return o.numberOffset(n.Args[0])
	}
	if n.Op != expr.OpCall || n.Name != "+" && n.Name != "-" {
		return 0, n.Op == expr.OpColumn && n.Name == o.Number
	}
	number, constant := n.Args[0], n.Args[1]
	if n.Name == "+" && number.Op == expr.OpConstant {
		number, constant = constant, number
	}
	added, isInteger := integer(constant)
	if n.Name == "-" {
		added = -added
	}
	offset, ok = o.numberOffset(number)
	return offset + added, ok && isInteger && isSmall(added)
}

// isSmall reports whether sums of a few such numbers cannot overflow.
func isSmall(n int64) bool { return n == int64(int32(n)) }

// restrictToAny narrows Last if each of several alternatives limits the row number.
func (o *Rank) restrictToAny(alternatives []*expr.Node) {
	last := int64(0)
	for _, a := range alternatives {
		one := *o
		for _, c := range Conjuncts(a) {
			one.Restrict(c)
		}
		if one.Last == 0 {
			return
		}
		last = max(last, one.Last)
	}
	o.Last = last
}

func (o *Rank) String() string {
	rows := ""
	switch {
	case o.Last > 0:
		rows = fmt.Sprintf("%d..%d", max(o.First, 1), o.Last)
	case o.First > 1:
		rows = fmt.Sprintf("%d..", o.First)
	}
	return describe("Rank", "by", list(o.Keys), "order", formatOrder(o.Order), "rows", rows, "ties", o.Ties, "window", o.Close)
}
