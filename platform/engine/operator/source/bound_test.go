package source

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// A job without progress takes no checkpoint, and a cutover waits for one in each revision of the backfill.
func TestARestoredSplitThatHasAlreadyArrivedCountsAsProgress(t *testing.T) {
	attempt := func() *Operator {
		return &Operator{
			ctx:    &operator.Context{Config: []byte("unchanged"), Meter: new(operator.Meter)},
			config: Config{Until: &Until{Source: "orders", Splits: map[string]Bound{"0": {}}}},
		}
	}
	for _, state := range []connector.HoldState{connector.AtHold, connector.PastHold} {
		s, last := &split{id: "0"}, new(fetched)
		last.Hold = state
		attempt().noteArrival(s, last)
		next := attempt()
		if next.resetArrival(s); s.Hold != state || next.ctx.Meter.Moved() == 0 {
			t.Errorf("a split in state %v is restored in state %v, with progress %d", state, s.Hold, next.ctx.Meter.Moved())
		}
	}
}
