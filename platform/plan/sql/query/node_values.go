package query

import (
	"strconv"

	"github.com/weirstream/weir/platform/record/expr"
)

// Values are rows that are written in the query.
type Values struct{ Rows [][]*expr.Node }

// Inputs implements Op.
func (*Values) Inputs() []*Relation { return nil }

func (o *Values) withInputs([]*Relation) Op { return o }

func (o *Values) String() string { return describe("Values", "rows", strconv.Itoa(len(o.Rows))) }
