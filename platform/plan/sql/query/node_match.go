package query

import "github.com/weirstream/weir/platform/engine/operator/match"

// Match finds sequences of rows that match a pattern. Spec refers to columns by ID.
type Match struct {
	In   *Relation
	Keys []string
	Spec match.Config
}

// Inputs implements Op.
func (o *Match) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Match) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (o *Match) String() string { return describe("Match", "by", list(o.Keys), "order", o.Spec.Time) }
