package equijoin

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/element"
)

// A row can find its partner as late as the bound allows. Until then, the output watermark must stay before the row's
// time, or a downstream window would close without it.
func TestTheOutputWatermarkWaitsForTheLatestPairs(t *testing.T) {
	const second = 1_000_000
	o := operatortest.Open(t, operatortest.Spec{
		Plan: PlanInterval, New: func() operator.Operator { return NewInterval() }, Key: []string{"id"},
		Config: `{"join":"inner","right_key":["who"],"times":["begun","at"],"from":0,"to":30000000}`,
		Inputs: []native.Input{{Schema: schema.MustParse("id:int64,begun:timestamp")}, {Schema: schema.MustParse("who:int64,at:timestamp")}},
	}, operatortest.KeepRows)
	defer o.Close()
	o.Process(0, operatortest.Of(50*second, int64(1), int64(50*second)))
	for input := range sides {
		o.Watermark(input, element.Watermark{Time: 70 * second})
	}
	o.Process(1, operatortest.Of(75*second, int64(1), int64(75*second)))
	if len(o.Rows) != 1 || len(o.Marks) != 1 || o.Marks[0].Time > 50*second {
		t.Errorf("the pair is %v, and before it event time was %v", o.Rows, o.Marks)
	}
}

func TestARowWhosePartnerHasExpiredCountsAsLate(t *testing.T) {
	const second = 1_000_000
	join := NewInterval()
	o := operatortest.Open(t, operatortest.Spec{
		Plan: PlanInterval, New: func() operator.Operator { return join }, Key: []string{"id"},
		Config: `{"join":"inner","right_key":["who"],"times":["begun","at"],"from":0,"to":30000000}`,
		Inputs: []native.Input{{Schema: schema.MustParse("id:int64,begun:timestamp")}, {Schema: schema.MustParse("who:int64,at:timestamp")}},
	}, operatortest.KeepRows)
	defer o.Close()
	o.Process(0, operatortest.Of(50*second, int64(1), int64(50*second)))
	for input := range sides {
		o.Watermark(input, element.Watermark{Time: 100 * second})
	}
	o.Process(1, operatortest.Of(75*second, int64(1), int64(75*second)), operatortest.Of(101*second, int64(2), int64(101*second)))
	if late := join.ctx.Meter.LateRecords.Load(); len(o.Rows) != 0 || late != 1 {
		t.Errorf("rows %v, %d late", o.Rows, late)
	}
}
