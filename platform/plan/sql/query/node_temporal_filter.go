package query

import "github.com/weirstream/weir/platform/record/expr"

// TemporalFilter contains the rows for which a condition on the current time is true at present. It inserts and retracts
// rows as time passes.
type TemporalFilter struct {
	In        *Relation
	Keys      []string // the columns that the condition reads
	Condition *expr.Node
	// Marks replace Condition. All rows then pass, and the last columns report whether each mark is true at present.
	Marks []*expr.Node
}

// Inputs implements Op.
func (o *TemporalFilter) Inputs() []*Relation { return []*Relation{o.In} }

func (o *TemporalFilter) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *TemporalFilter) String() string {
	var marks []string
	for _, m := range o.Marks {
		marks = append(marks, Format(m))
	}
	return describe("TemporalFilter", "where", Format(o.Condition), "marks", list(marks))
}
