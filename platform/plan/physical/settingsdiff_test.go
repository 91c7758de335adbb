package physical

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestADiffShowsOldAndNewValues(t *testing.T) {
	op := func(config string, inputs ...string) *jobgraph.Operator {
		return &jobgraph.Operator{Config: []byte(config), Inputs: inputs}
	}
	long := strings.Repeat("ab", 60)
	for _, c := range []struct {
		old, now *jobgraph.Operator
		want     string
	}{
		{op(`{"a":1,"b":{"c":"x","d":true}}`), op(`{"b":{"d":true,"c":"y"},"a":1}`), "b.c changed from x to y"},
		{op(`{"a":1}`), op(`{"e":{"f":[1,2]}}`), "a changed from 1 to (unset); e.f changed from (unset) to [1,2]"},
		{op(`{"l":[{"n":1},{"n":2}]}`), op(`{"l":[{"n":1},{"n":3}]}`), "l[1].n changed from 2 to 3"},
		{op(`{"l":[1]}`), op(`{"l":[1,12345678901234567890]}`), "l changed from [1] to [1,12345678901234567890]"},
		{op(`{"a":""}`), op(`{"a":"<b>"}`), `a changed from "" to <b>`},
		{op("", "a:int32"), op("", "a:int64", "b:utf8"), "input 1 changed from a:int32 to a:int64"},
		{op(`{"a":"` + long + `1"}`), op(`{"a":"` + long + `2"}`), "a changed from " + long[:40] + "…" + long[81:] + "1 to " + long[:40] + "…" + long[81:] + "2"},
		{op(`{"m":"` + strings.Repeat("0a", 32) + `"}`), op(`{"m":"` + strings.Repeat("1b", 32) + `"}`), "m changed from 0a0a0a0a0a0a to 1b1b1b1b1b1b"},
		{op(`{}`), op(`{"a":1,"b":1,"c":1,"d":1,"e":1,"f":1,"g":1,"h":1}`), "a changed from (unset) to 1; b changed from (unset) to 1; c changed from (unset) to 1; d changed from (unset) to 1; e changed from (unset) to 1; f changed from (unset) to 1; and 2 more"},
		{op(`{"a":1}`), op(`{"a":1}`), ""},
		{op(`{"declared":{"time":{"name":"t"},"watermark":{"args":[5]}}}`), op(`{"declared":{"time":{"name":"t"},"watermark":{"args":[120]}}}`), "the WATERMARK expression changed"},
	} {
		if got := ChangedSettings(c.old, c.now); got != c.want {
			t.Errorf("%s to %s: %q, want %q", c.old.Config, c.now.Config, got, c.want)
		}
	}
}
