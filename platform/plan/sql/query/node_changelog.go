package query

import "github.com/weirstream/weir/platform/engine/operator/transform/rowkind"

// ToChangelog emits each change of its input as an inserted row. The last column is +I, -U, +U or -D.
type ToChangelog struct {
	In *Relation
	// Upserts is set if the reader drops -U rows, so that a row which no +U replaces must be deleted.
	Upserts   bool
	Partition []string
}

// Inputs implements Op.
func (o *ToChangelog) Inputs() []*Relation { return []*Relation{o.In} }

func (o *ToChangelog) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (*ToChangelog) String() string { return "ToChangelog" }

// FromChangelog turns each row into the change that its operation code selects. Spec refers to that column by ID.
type FromChangelog struct {
	In   *Relation
	Spec rowkind.Config
	// UpsertKey, if set, makes each change replace or delete the row with its key.
	UpsertKey []string
}

// Inputs implements Op.
func (o *FromChangelog) Inputs() []*Relation { return []*Relation{o.In} }

func (o *FromChangelog) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *FromChangelog) String() string {
	return describe("FromChangelog", "column", o.Spec.Column, "upsert key", list(o.UpsertKey))
}
