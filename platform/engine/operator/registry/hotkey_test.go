package registry_test

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

const second = 1_000_000

// hotRow is row i of one key. Its time and its value increase with i.
func hotRow(i int) operatortest.Row {
	return operatortest.Of(batch.NoTime, int64(1), int64(i+1)*second, int64(i))
}

// inOrder feeds each input one row at a time. The watermark lags by the given share of all rows.
func inOrder(inputs int, lag float64) func(*operatortest.Run, int) {
	return func(r *operatortest.Run, n int) {
		for i := range n {
			for input := range inputs {
				r.Process(input, hotRow(i))
				r.Watermark(input, element.Watermark{Time: int64(i-int(lag*float64(n))) * second})
			}
		}
	}
}

// retracted inserts all rows into each input, and then retracts them in random order.
func retracted(inputs int) func(*operatortest.Run, int) {
	return func(r *operatortest.Run, n int) {
		inOrder(inputs, 0)(r, n)
		for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
			for input := range inputs {
				r.Process(input, hotRow(i).As(batch.Delete))
			}
		}
	}
}

func duplicatePartners(r *operatortest.Run, n int) {
	for i := range n {
		r.Process(0, hotRow(i))
		r.Process(1, hotRow(0))
	}
}

func oneBatch(r *operatortest.Run, n int) {
	var rows []operatortest.Row
	for i := range n {
		rows = append(rows, hotRow(i))
	}
	r.Process(0, rows...)
}

func TestWorkIsLinearWithOneHotKey(t *testing.T) {
	call := func(fn, more string) string {
		return `{"fn":"` + fn + `","column":"v","type":{"kind":"BIGINT","nullable":true},"as":"` + fn + `"` + more + `}`
	}
	calls := `"calls":[` + call("SUM", "") + "," + call("COUNT", `,"distinct":true`) + "," + call("MIN", "") + "," + call("MAX", "") + "," +
		call("FIRST_VALUE", "") + "," + call("LAST_VALUE", "") + "]"
	sessions := `{"time":"at","gap":1000,"as":["s","e","t"],` + calls + `}`
	for _, c := range []struct {
		name, kind, config string
		inputs             int
		changelog          bool
		feed               func(*operatortest.Run, int)
	}{
		{"aggregates with retractions", "group", `{` + calls + `}`, 1, true, retracted(1)},
		{"RANGE frame", "over", `{"time":"at","preceding":86400000000,` + calls + `}`, 1, false, inOrder(1, 0)},
		{"ROWS frame", "over", `{"time":"at","rows":true,"preceding":2000,` + calls + `}`, 1, false, inOrder(1, 0)},
		{"unbounded frame", "over", `{"time":"at","preceding":-1,` + calls + `}`, 1, false, inOrder(1, 0.5)},
		{"updating OVER window", "over", `{"live":true,"order":[{"column":"v"}],"preceding":-1,` + calls + `}`, 1, true, inOrder(1, 0)},
		{"ranks without a limit", "rank", `{"order":[{"column":"v"}],"number":"n"}`, 1, false, inOrder(1, 0)},
		{"semi join", "equijoin", `{"join":"semi","right_key":["k2"],"distinct_partners":true}`, 2, false, duplicatePartners},
		{"top-N with retracted ties", "rank", `{"order":[{"column":"k"}],"last":3}`, 1, true, retracted(1)},
		{"many ties for the first rank", "tie_rank", `{"order":[{"column":"k"}],"last":1,"number":"n"}`, 1, true, retracted(1)},
		{"last row with retractions", "rank", `{"last":1,"last_wins":true}`, 1, true, retracted(1)},
		{"large top-N", "rank", `{"order":[{"column":"v","descending":true}],"last":400,"at_end":true}`, 1, false, oneBatch},
		{"many open sessions", "sessions", sessions, 1, false, inOrder(1, 0.5)},
		{"one long session", "sessions", `{"time":"at","gap":2000000,"as":["s","e","t"],` + calls + `}`, 1, false, inOrder(1, 0)},
		{"normalization", "newest", `{}`, 1, true, retracted(1)},
		{"interval join", "interval_join", `{"join":"full","right_key":["k2"],"times":["at","at2"],"from":0,"to":2000000}`, 2, false, inOrder(2, 0.5)},
		{"interval semi join", "interval_join", `{"join":"semi","right_key":["k2"],"times":["at","at2"],"from":-86400000000,"to":0}`, 2, false, inOrder(2, 0.5)},
		{"temporal join", "versions", `{"right_key":["k2"],"times":["at","at2"]}`, 2, false, inOrder(2, 0.5)},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, ok := registry.Lookup(c.kind)
			if !ok {
				t.Fatalf("unknown operator kind %q", c.kind)
			}
			inputs := []native.Input{
				{Schema: schema.MustParse("k:int64,at:timestamp,v:int64"), Changelog: c.changelog},
				{Schema: schema.MustParse("k2:int64,at2:timestamp,v2:int64"), Changelog: c.changelog},
			}
			create := func() operator.Operator { return d.New(registry.Deps{}) }
			operatortest.Linear(t, operatortest.Spec{Plan: d.Plan, New: create, Config: c.config, Inputs: inputs[:c.inputs], Key: []string{"k"}}, c.feed)
		})
	}
}
