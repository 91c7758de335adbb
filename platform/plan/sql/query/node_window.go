package query

// Windows emits each row once for each of its windows. The last three columns are the start, the end and
// the time of the window.
type Windows struct {
	In                  *Relation
	Kind                string // tumble, hop or cumulate
	Time                string
	Size, Slide, Offset int64 // microseconds
}

// Inputs implements Op.
func (o *Windows) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Windows) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Windows) String() string {
	return describe("Windows "+o.Kind, "time", o.Time, "size", formatSpan(o.Size))
}
