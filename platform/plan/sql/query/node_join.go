package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/expr"
)

// The kinds of a Join.
const (
	Inner = "inner"
	Left  = "left"
	Right = "right"
	Full  = "full"
	Semi  = "semi"
	Anti  = "anti"
)

// Join pairs the rows whose keys are equal and for which the condition is true.
type Join struct {
	Kind        string
	Left, Right *Relation
	Keys        [2][]string // without keys, every pair of rows is tested
	NullsMatch  []int       // the indexes of the keys in which NULL equals NULL
	Condition   *expr.Node
	Close       [2]string // the window time of each input of a window join
	// OnlyWindowTime is set if the other time attributes lose that role in a window join, which emits rows
	// after the watermark has passed them.
	OnlyWindowTime bool
	Within         *Within  // the bounds of an interval join, or nil
	TTL            [2]int64 // milliseconds per input; 0 selects the TTL of the script
}

// Within is the interval of a join: the right time minus the left time is between From and To
// microseconds.
type Within struct {
	Times    [2]string
	From, To int64
	Delay    int64 // how much longer than the interval requires the join holds back its watermark
	// KeepsWindow is set if the result has the window of an input.
	KeepsWindow bool
}

// Inputs implements Op.
func (o *Join) Inputs() []*Relation { return []*Relation{o.Left, o.Right} }

func (o *Join) withInputs(in []*Relation) Op {
	c := *o
	c.Left, c.Right = in[0], in[1]
	return &c
}

// LeftOnly reports whether the result has only the columns of the left input.
func (o *Join) LeftOnly() bool { return o.Kind == Semi || o.Kind == Anti }

// Preserves reports whether the result contains the unmatched rows of an input: 0 is left and 1 is right.
func (o *Join) Preserves(side int) bool {
	if side == 0 {
		return o.Kind == Left || o.Kind == Full || o.Kind == Anti
	}
	return o.Kind == Right || o.Kind == Full
}

// Regular reports whether the join is neither an interval join nor a window join.
func (o *Join) Regular() bool { return o.Within == nil && o.Close[0] == "" }

// Relation returns the result of the join.
func (o *Join) Relation() *Relation {
	r := &Relation{Bounded: o.Left.Bounded && o.Right.Bounded}
	for side, in := range o.Inputs() {
		if side == 1 && o.LeftOnly() {
			break
		}
		for _, c := range in.Columns {
			c.Type.Nullable = c.Type.Nullable || o.Preserves(1-side)
			r.Columns = append(r.Columns, c)
		}
	}
	return r.With(o)
}

func (o *Join) derive(r *Relation) {
	r.Changes = o.Regular() && (o.Kind != Inner || o.Left.Changes || o.Right.Changes)
	switch {
	case o.Within != nil && o.Within.KeepsWindow:
		r.Window = nil
		if in := o.windowedInput(); in != nil {
			r.Window = in.Window
		}
	case o.Close[0] == "":
	case o.Kind == Full && o.OnlyWindowTime: // the window columns of either input can be NULL
		r.Window = nil
	case o.Kind == Right:
		r.Window = o.Right.Window
	default:
		r.Window = o.Left.Window
	}
	for i := range r.Columns {
		c := &r.Columns[i]
		c.Time = !o.Regular() && cmp.Or(o.Left.Find(c.ID), o.Right.Find(c.ID)).Time &&
			(!o.OnlyWindowTime || slices.Contains(o.Close[:], c.ID))
	}
}

// windowedInput returns the first input of an interval join that has a window and is never padded with NULLs, or nil.
func (o *Join) windowedInput() *Relation {
	for side, in := range o.Inputs() {
		if in.Window != nil && !o.Preserves(1-side) && (side == 0 || !o.LeftOnly()) {
			return in
		}
	}
	return nil
}

func (o *Join) String() string {
	name := "Join " + o.Kind
	var keys []string
	for i := range o.Keys[0] {
		operator := " = "
		if slices.Contains(o.NullsMatch, i) {
			operator = " <=> "
		}
		keys = append(keys, formatID(o.Keys[0][i])+operator+formatID(o.Keys[1][i]))
	}
	interval := ""
	if w := o.Within; w != nil {
		interval = fmt.Sprintf("%s - %s in %s..%s", w.Times[1], w.Times[0], formatSpan(w.From), formatSpan(w.To))
	}
	return describe(name, "keys", strings.Join(keys, ", "), "window", o.Close[0], "interval", interval, "on", Format(o.Condition))
}

// Padded reports whether an outer join can replace the value of a column with NULL.
func (r *Relation) Padded(id string) bool {
	switch op := r.Op.(type) {
	case *Calc:
		v := op.Values[slices.Index(IDs(r.Columns), id)]
		return v.Op == expr.OpColumn && op.In.Find(v.Name) != nil && op.In.Padded(v.Name)
	case *Join:
		if op.Left.Find(id) != nil && op.Preserves(1) || op.Right.Find(id) != nil && op.Preserves(0) {
			return true
		}
	}
	return slices.ContainsFunc(r.Op.Inputs(), func(in *Relation) bool { return in.Find(id) != nil && in.Padded(id) })
}

// IsOuterJoin reports whether a relation is a left, right or full join.
func (r *Relation) IsOuterJoin() bool {
	j, ok := r.Op.(*Join)
	return ok && j.Kind != Inner && !j.LeftOnly()
}
