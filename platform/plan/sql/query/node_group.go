package query

import "github.com/weirstream/weir/platform/engine/operator/window/trigger"

// Group aggregates rows by key. Without keys, all rows are one group.
type Group struct {
	In    *Relation
	Keys  []string
	Calls []Call
	// Close is the key column with the window time. If it is set, a group is emitted when its window ends.
	Close string
	Delay int64 // how long a group stays open after the watermark has passed its time, in microseconds
	Emit  trigger.Emit
	TTL   int64 // milliseconds; 0 selects the TTL of the script
	// Immediate emits a group with its first row, and leaves only its deletion to Close. Later rows must not change the result.
	Immediate bool
	// KeepEmpty is set if a global aggregate in streaming mode has a row even while its input is empty.
	KeepEmpty bool
	// OmitEmpty is set if the consumer of a global aggregate treats a missing row like the row for an empty input.
	OmitEmpty bool
}

// Call is an aggregate of a column, or of rows if the column is empty.
type Call struct {
	Fn, Column, Filter string
	Distinct           bool
	Separator          string
	Fractions          []float64 // the fractions of PERCENTILE
	Several            bool      // PERCENTILE returns an array
	Bounded            bool      // a sum of counts, which cannot overflow
	ID                 string    // the result column
	spelling           bool      // see groupedByCollation
}

// Inputs implements Op.
func (o *Group) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Group) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Group) String() string {
	return describe("Group", "by", list(o.Keys), "window", o.Close, "calls", formatCalls(o.Calls))
}
