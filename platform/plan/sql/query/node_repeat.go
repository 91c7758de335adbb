package query

// Repeat emits each row as many times as a column specifies.
type Repeat struct {
	In    *Relation
	Times string
}

// Inputs implements Op.
func (o *Repeat) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Repeat) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Repeat) String() string { return describe("Repeat", "times", o.Times) }

func (o *Repeat) derive(r *Relation) { r.inherit(o.In) }
