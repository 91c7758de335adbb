package query

import "github.com/weirstream/weir/platform/record/expr"

// TemporalFilter contains the rows for which a condition on the current time is true at present. It inserts and retracts
// rows as time passes.
type TemporalFilter struct {
	In        *Relation
	Keys      []string // the columns that the condition reads
	Condition *expr.Node
}

// Inputs implements Op.
func (o *TemporalFilter) Inputs() []*Relation { return []*Relation{o.In} }

func (o *TemporalFilter) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *TemporalFilter) String() string {
	return describe("TemporalFilter", "where", Format(o.Condition))
}
