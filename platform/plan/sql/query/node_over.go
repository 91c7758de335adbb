package query

import (
	"cmp"
	"slices"
)

// Over adds the results of window functions to each row.
type Over struct {
	In    *Relation
	Keys  []string
	Time  string // the time attribute that orders the rows; if it is empty, Order does
	Order []Sort
	Rows  bool
	Frame
	Calls  []Call
	Places []Place
	Live   bool   // results are emitted immediately and updated later
	Close  string // the time of the window that the key contains; without Time, rows are processed when it ends
	Then   []Sort // orders rows that have the same Time
}

// Frame is the frame of a window function. Following rows are available only at the end of the
// input.
type Frame struct {
	Preceding int64 // -1 means UNBOUNDED PRECEDING
	Skips     int64 // the frame starts this far after the row
	Following int64 // negative if the frame ends before the row
	ToLast    bool
}

// Place is a window function that depends on a row's position.
type Place struct {
	Fn, Column, Default string
	Offset              int64
	ID                  string
}

// Inputs implements Op.
func (o *Over) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Over) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Over) String() string {
	calls := slices.Clone(o.Calls)
	for _, p := range o.Places {
		calls = append(calls, Call{Fn: p.Fn, Column: p.Column})
	}
	return describe("Over", "by", list(o.Keys), "order", cmp.Or(o.Time, formatOrder(o.Order)), "window", o.Close, "calls", formatCalls(calls))
}

// delays reports whether rows wait for the end of their window, by which time the watermark has passed a column.
func (o *Over) delays(id string) bool {
	awaited := cmp.Or(o.Time, o.Close)
	return awaited != "" && id != awaited && (awaited == o.Close || o.In.Window != nil && awaited == o.In.Window.Time)
}

// AsRank returns an equivalent Rank without bounds if the only function is an updating RANK or DENSE_RANK, or else nil.
func (o *Over) AsRank() *Rank {
	if !o.Live || len(o.Calls) > 0 || len(o.Places) != 1 || o.Places[0].Fn != "RANK" && o.Places[0].Fn != "DENSE_RANK" {
		return nil
	}
	return &Rank{In: o.In, Keys: o.Keys, Order: o.Order, Number: o.Places[0].ID, Ties: o.Places[0].Fn}
}
