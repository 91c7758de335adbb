package groupagg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

func TestAWindowEmitsAtItsEndCorrectsItselfAndExpires(t *testing.T) {
	const end, lateness = 9_999_000, 5_000_000
	for early, want := range map[bool][]string{
		false: {"", "+2", "-2 +3", ""},
		true:  {"+2", "", "-2 +3", ""},
	} {
		run := operatortest.Open(t, operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"w"}, Inputs: []native.Input{{Schema: schema.MustParse("w:datetime")}},
			Config: fmt.Sprintf(`{"calls":[{"fn":"COUNT","type":{"kind":"BIGINT"},"as":"n"}],"closes":"w","emit":{"lateness":%d,"early":%t}}`, lateness, early),
		}, operatortest.KeepRows)
		row := operatortest.Of(0, int64(end))
		for i, step := range []func(){
			func() { run.Process(0, row, row) },
			func() { run.Watermark(0, element.Watermark{Time: end + lateness}) },
			func() { run.Process(0, row) },
			func() { run.Watermark(0, element.Watermark{Time: end + lateness + 999}); run.Process(0, row) },
		} {
			run.Rows = nil
			step()
			var changes []string
			for _, r := range run.Rows {
				changes = append(changes, fmt.Sprint(map[bool]string{false: "+", true: "-"}[batch.TakesBack(r.Kind)], r.Values[1]))
			}
			if got := strings.Join(changes, " "); got != want[i] {
				t.Errorf("early %t, step %d: %q, want %q", early, i, got, want[i])
			}
		}
		for slot := range run.State.Keys() {
			if _, stored := run.State.Get(slot, accumulators); stored {
				t.Error("the window is still stored")
			}
		}
		run.Close()
	}
}
