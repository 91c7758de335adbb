package query

import "github.com/weirstream/weir/platform/record/expr"

// Versions is a temporal join: it joins each left row with the right rows that were current at its time.
// Without times, it uses the final contents of the right input.
type Versions struct {
	// Asks marks a lookup join, whose right side is a table that is queried by key instead of read.
	Asks        bool
	Left, Right *Relation
	Keys        [2][]string
	Times       [2]string
	Keep        bool // a left join
	Condition   *expr.Node
	// RowKey lists the columns that distinguish the rows of the left input, if it is a changelog.
	RowKey []string
}

func (o *Versions) derive(r *Relation) { r.Changes = o.Left.Changes }

// Inputs implements Op.
func (o *Versions) Inputs() []*Relation {
	if o.Asks {
		return []*Relation{o.Left}
	}
	return []*Relation{o.Left, o.Right}
}

// VersionedTable returns the table whose versions an event-time temporal join reads, or nil for any other join.
func (o *Versions) VersionedTable() *Table {
	for r := o.Right; o.Times[0] != ""; {
		switch op := r.Op.(type) {
		case *Scan:
			return op.Table
		case *Calc:
			r = op.In
		default:
			return nil
		}
	}
	return nil
}

func (o *Versions) withInputs(in []*Relation) Op {
	c := *o
	if c.Left = in[0]; !o.Asks {
		c.Right = in[1]
	}
	return &c
}

func (o *Versions) String() string {
	name := "TemporalJoin"
	if o.Asks {
		name = "LookupJoin"
	}
	return describe(name, "keys", list(o.Keys[0]), "time", o.Times[0], "on", Format(o.Condition))
}
