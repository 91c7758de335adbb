package elastic

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// finiteField rejects what the server cannot index. A string would make dynamic mapping choose a text type for the field.
var finiteField = connector.Field{Name: "reject_non_finite", Type: connector.Flag, Role: connector.RoleEncoding, Kinds: formatoptions.Floats,
	Automatic: func(connector.Settings) bool { return true },
	Doc:       "A row with NaN or an infinity becomes a dead letter, instead of a document with null. In SQL, enabled automatically."}

// checkFinite returns an error if a row contains NaN or an infinity.
func checkFinite(b *batch.Batch, row int) error {
	for i := range b.Columns {
		if !isFinite(&b.Columns[i], row) {
			return fmt.Errorf("column %s contains NaN or an infinity, which an index cannot store; to write null instead, set %s to false", b.Schema.Fields[i].Name, finiteField.Name)
		}
	}
	return nil
}

func isFinite(c *frame.Column, row int) bool {
	from, to := row, row+1
	switch kind := c.Type.Kind; {
	case c.Null(row):
		return true
	case kind == schema.Float32 || kind == schema.Float64:
		return math.Abs(c.FloatAt(row)) <= math.MaxFloat64
	case kind == schema.List || kind == schema.Map:
		from, to = c.Span(row)
	}
	for i := range c.Children {
		for at := from; at < to; at++ {
			if !isFinite(&c.Children[i], at) {
				return false
			}
		}
	}
	return true
}
