package sink

import (
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// FloatKeys returns the positions of the floating-point columns of the sink's key.
func (c *Config) FloatKeys(rows *schema.Schema) (columns []int) {
	for at, f := range rows.Fields {
		if (f.Type.Kind == schema.Float32 || f.Type.Kind == schema.Float64) && slices.Contains(c.Key, f.Name) {
			columns = append(columns, at)
		}
	}
	return columns
}

// checkZeros returns a permanent error if Config.SignedZeros is set and a key contains -0. The writer would use the key 0,
// and so miss the entry that the destination may have for the row.
func (o *Operator) checkZeros(b *batch.Batch) error {
	if !o.config.SignedZeros {
		return nil
	}
	for _, at := range o.config.FloatKeys(b.Schema) {
		for i := range b.Len() {
			if c, row := &b.Columns[at], b.Row(i); !c.Null(row) && c.FloatAt(row) == 0 && math.Signbit(c.FloatAt(row)) {
				return fmt.Errorf("%w: key column %s is -0, for which releases before 0.5 wrote a different key than for 0; remove the "+
					"destination's entries whose keys contain -0, and apply the pipeline with --backfill, or add 0 to the column in the query",
					connector.ErrPermanent, b.Schema.Fields[at].Name)
			}
		}
	}
	return nil
}
