package lookupjoin

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// changingTable returns up to two rows per key, with values that it has never returned before.
type changingTable struct {
	rows   *schema.Schema
	random *rand.Rand
	next   int64
}

func (c *changingTable) Find(_ context.Context, keys *batch.Batch) (_ *batch.Batch, of []int32, _ error) {
	b := batch.NewBuilder(c.rows)
	for key := range int32(keys.Len()) {
		for range c.random.IntN(3) {
			c.next, of = c.next+1, append(of, key)
			b.Column(0).AppendInt64(c.next)
			b.EndRow(0)
		}
	}
	return b.Finish("", 0), of, nil
}

func (*changingTable) Close() error { return nil }

func TestARetractionRepeatsTheOutputOfItsRow(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	table := &changingTable{random: random}
	deps := Deps{Open: func(_ context.Context, _ string, _ json.RawMessage, _ []string, rows *schema.Schema) (connector.Lookup, error) {
		table.rows = rows
		return table, nil
	}}
	for _, keep := range []bool{false, true} {
		spec := operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New(deps) }, Config: `{"changes":true,` + config(t, keep, 0)[1:],
			Inputs: []native.Input{{Schema: rowsOfTest, Changelog: true}}, Key: []string{"id"},
		}
		before := operatortest.Open(t, spec, operatortest.KeepRows)
		var deletes []operatortest.Row
		for range 100 {
			row := operatortest.Of(batch.NoTime, []any{nil, int64(1), int64(2)}[random.IntN(3)], 50*random.Int64N(3))
			before.Process(0, row, row.As(batch.UpdateBefore), row.As(batch.UpdateAfter))
			deletes = append(deletes, row.As(batch.Delete))
		}
		segment, committed := before.Barrier(), slices.Clone(before.Rows)
		before.Process(0, deletes[:50]...) // lost in the crash
		before.Close()
		after := operatortest.Open(t, spec, operatortest.KeepRows, segment)
		after.Process(0, deletes...)
		if left := operatortest.Materialise(t, append(committed, after.Rows...)); len(left) > 0 || len(after.Rows) == 0 {
			t.Errorf("%d retractions leave the rows %q", len(after.Rows), left)
		}
		after.RequireNoState()
		after.Close()
	}
}
