package query

import "slices"

// Union contains the rows of all inputs. The inputs have the same column IDs as the union.
type Union struct {
	In []*Relation
	// KeepsTimes is set if the union has the window and the time attributes that all inputs have.
	KeepsTimes bool
}

// Inputs implements Op.
func (o *Union) Inputs() []*Relation { return o.In }

func (o *Union) withInputs(in []*Relation) Op { return &Union{In: in, KeepsTimes: o.KeepsTimes} }

func (*Union) String() string { return "Union" }

func (o *Union) derive(r *Relation) {
	r.Changes = slices.ContainsFunc(o.In, func(in *Relation) bool { return in.Changes })
	if !o.KeepsTimes || r.Changes {
		return
	}
	if w := o.In[0].Window; !slices.ContainsFunc(o.In, func(in *Relation) bool { return w == nil || !w.sameColumns(in.Window) }) {
		r.Window = w
	}
	for i := range r.Columns {
		c := &r.Columns[i]
		c.Time = !slices.ContainsFunc(o.In, func(in *Relation) bool { return !in.Find(c.ID).Time })
	}
}
