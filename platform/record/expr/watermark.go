package expr

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// CurrentWatermark is the name of the function that returns the watermark of the operator that evaluates it.
const CurrentWatermark = "CURRENT_WATERMARK"

func currentWatermark() Function {
	return Function{
		Name: CurrentWatermark, Args: "time_attribute", Impure: true, least: 1, most: 1,
		bind: func(b *binding) (sqltype.Type, error) {
			t := b.args[0].Type
			if b.args[0].Op != OpColumn || !t.Kind.Instant() {
				return t, fmt.Errorf("the argument of %s must be the column that has the watermark", CurrentWatermark)
			}
			return sqltype.TimeOf(t.Kind, 3).Null(), nil
		},
	}
}

func (p *Program) prepareWatermark(u *unit) error {
	if p.Watermark == nil {
		return fmt.Errorf("%s is supported only in SELECT and WHERE; compute it in a subquery", CurrentWatermark)
	}
	u.run = func(e *Eval, u *unit, _ []int32) {
		watermark, ok := p.Watermark()
		if u.out.Valid = nil; !ok {
			clear(u.out.allValid(e.rows))
			watermark = 0
		}
		repeat(u.out.Ints, sqlvalue.FloorTime(watermark, 3))
	}
	return nil
}
