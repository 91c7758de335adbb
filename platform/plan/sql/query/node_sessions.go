package query

import "github.com/weirstream/weir/platform/engine/operator/window/trigger"

// Sessions aggregates the rows of a key that are less than a gap apart. The last three columns are the start, the end and
// the time of the session.
type Sessions struct {
	In    *Relation
	Time  string
	Gap   int64 // microseconds
	Keys  []string
	Calls []Call
	Emit  trigger.Emit
	// Ambiguous is as in Window.
	Ambiguous bool
}

// Inputs implements Op.
func (o *Sessions) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Sessions) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Sessions) String() string {
	return describe("Sessions", "by", list(o.Keys), "gap", formatSpan(o.Gap), "calls", formatCalls(o.Calls))
}
