package query

import "slices"

// Union contains the rows of all inputs. The inputs have the same column IDs as the union.
type Union struct{ In []*Relation }

// Inputs implements Op.
func (o *Union) Inputs() []*Relation { return o.In }

func (*Union) withInputs(in []*Relation) Op { return &Union{In: in} }

func (*Union) String() string { return "Union" }

func (o *Union) derive(r *Relation) {
	r.Changes = slices.ContainsFunc(o.In, func(in *Relation) bool { return in.Changes })
}
