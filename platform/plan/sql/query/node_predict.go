package query

import "github.com/weirstream/weir/platform/engine/operator/function/predict"

// Predict appends a model's prediction for a column to each row. The prediction is the last column of its relation.
type Predict struct {
	In     *Relation
	Column string
	Model  *Model
	Config predict.Config // without the columns
	Site   int            // see expr.Node
}

// Inputs implements Op.
func (o *Predict) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Predict) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Predict) String() string {
	return describe("Predict", "model", o.Model.Name, "column", o.Column)
}

func (o *Predict) derive(r *Relation) { r.inherit(o.In) }
