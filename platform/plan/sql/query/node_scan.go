package query

import "github.com/weirstream/weir/platform/record/valuerange"

// Scan reads a table.
type Scan struct {
	Table  *Table
	Ranges []valuerange.Range // the values that the consumer accepts, by column name
}

// Inputs implements Op.
func (*Scan) Inputs() []*Relation { return nil }

func (o *Scan) withInputs([]*Relation) Op { return o }

func (o *Scan) String() string { return "Scan " + o.Table.Name }
