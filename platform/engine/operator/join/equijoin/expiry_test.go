package equijoin

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// A step inserts (+) or deletes (-) the only row of the left (L) or right (R) input, or waits for 6 s.
func TestRetractionsOfExpiredRows(t *testing.T) {
	for _, c := range []struct {
		join        string
		ttl         [sides]int64
		steps, want string
	}{
		{Inner, [sides]int64{10_000, 10_000}, "+L wait wait -L +L +R", "+[1 1]"},
		{Inner, [sides]int64{10_000, 10_000}, "+L wait wait -L +R", ""},
		{Inner, [sides]int64{10_000, 10_000}, "+L wait wait +R -L", ""},
		{Inner, [sides]int64{10_000, 10_000}, "+L wait +R wait -L", "+[1 1] -[1 1]"},
		{Inner, [sides]int64{10_000, 0}, "+R +L wait wait -L +L", "+[1 1] -[1 1] +[1 1]"},
		{Left, [sides]int64{0, 10_000}, "+R wait wait +L -R +R", "+[1 <nil>] -[1 <nil>] +[1 1]"},
		{Semi, [sides]int64{0, 10_000}, "+R +L wait wait -L", "+[1] -[1]"},
		{Anti, [sides]int64{0, 10_000}, "+R +L wait wait -L", ""},
		// Partners do not renew an outer row.
		{Left, [sides]int64{10_000, 10_000}, "+L wait +R -R wait +R", "+[1 <nil>] -[1 <nil>] +[1 1] +[1 <nil>] -[1 1]"},
		{Left, [sides]int64{10_000, 10_000}, "+L wait +R wait +L +R", "+[1 <nil>] -[1 <nil>] +[1 1] +[1 1] +[1 1]"},
		{Semi, [sides]int64{10_000, 0}, "+L wait +R wait -R", "+[1]"},
	} {
		config, err := json.Marshal(Config{Join: c.join, RightKey: []string{"r"}, TTLMs: c.ttl, StampsRows: true})
		if err != nil {
			t.Fatal(err)
		}
		r := operatortest.Open(t, operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"l"},
			Inputs: []native.Input{{Schema: schema.MustParse("l:int64"), Changelog: true}, {Schema: schema.MustParse("r:int64"), Changelog: true}},
		}, operatortest.KeepRows)
		for step := range strings.FieldsSeq(c.steps) {
			if step == "wait" {
				r.Advance(r.Clock + 6_000_000)
				continue
			}
			row := operatortest.Of(batch.NoTime, int64(1))
			if step[0] == '-' {
				row.Kind = batch.Delete
			}
			r.Process(strings.Index("LR", step[1:]), row)
		}
		var got []string
		for _, row := range r.Rows {
			got = append(got, fmt.Sprintf("%c%v", "+-+-"[row.Kind], row.Values))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s join with TTLs %v, %s: emitted %v, want %s", c.join, c.ttl, c.steps, got, c.want)
		}
		r.Close()
	}
}
