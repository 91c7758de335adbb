package source

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
)

func TestProcessingTimeAdvancesWithoutRecords(t *testing.T) {
	now, err := expr.Call("PROCTIME", "")
	if err != nil {
		t.Fatal(err)
	}
	declared, err := json.Marshal(Config{IdleMs: 100, Declared: &Declared{Time: now, Watermark: now}})
	if err != nil {
		t.Fatal(err)
	}
	s := newScript(2) // the second split never has records
	r := openRig(t, s, string(declared), nil)
	s.put(0, drained(rows(10_000, 1)))
	r.until("the row", func() bool { return len(r.rows) == 1 })
	for _, at := range []int64{1_300_000, 9_000_500} {
		r.clock = at
		// The watermark is at the previous millisecond, so a record that arrives now is not late.
		if err := r.op.Timers(at); err != nil || r.last() != (element.Watermark{Time: at/1000*1000 - 1, Status: element.Active}) {
			t.Errorf("at %d: %v %v", at, r.last(), err)
		}
	}
	if r.op.CanSleep() {
		t.Error("it rests, and nobody would end its windows")
	}
}
