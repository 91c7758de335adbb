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

// uniqueKeys returns the primary key of a changelog. Nothing enforces the key of an append-only table.
func (o *Scan) uniqueKeys(r *Relation) [][]string {
	if key := keyOfTable(r); o.Table.Changes && len(key) > 0 {
		return [][]string{key}
	}
	return nil
}
