package rank

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestDeletesReachASinkAfterItsRowsHaveExpired(t *testing.T) {
	insert := func(v int64) operatortest.Row { return operatortest.Of(batch.NoTime, int64(1), v) }
	retract := func(v int64) operatortest.Row { return insert(v).As(batch.Delete) }
	type rows = []operatortest.Row
	for name, c := range map[string]struct {
		batches []rows
		want    rows
	}{
		"the expired row is deleted":        {[]rows{{retract(1)}}, rows{retract(1)}},
		"the expired row is updated":        {[]rows{{retract(1), insert(2)}}, rows{insert(2)}},
		"an update arrives out of order":    {[]rows{{insert(2), retract(1)}}, rows{insert(2)}},
		"a new row is deleted later":        {[]rows{{insert(2)}, {retract(2)}}, rows{insert(2), retract(2)}},
		"a new row is deleted in its batch": {[]rows{{insert(2), retract(2)}}, rows{retract(2)}},
	} {
		o := operatortest.Open(t, operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"k"},
			Config: `{"last":1,"last_wins":true,"ttl_ms":1000,"forwards_deletes":true}`,
			Inputs: []native.Input{{Schema: schema.MustParse("k:int64,v:int64"), Changelog: true}},
		}, operatortest.KeepRows)
		o.Process(0, insert(1))
		o.Advance(o.Clock + 2_000_000)
		o.Rows = nil
		for _, b := range c.batches {
			o.Process(0, b...)
		}
		operatortest.Equal(t, name, o.Rows, c.want)
		o.Close()
	}
}
