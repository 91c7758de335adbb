package match

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const second = 1_000_000

// ordersSpec completes a configuration with the variables "ordered" and "paid", and a limit of ten seconds.
func ordersSpec(t *testing.T, c Config) operatortest.Spec {
	t.Helper()
	kind := expr.Column("r1", sqltype.String().Null())
	is := func(value string) *expr.Node {
		n, err := expr.Call("=", "", kind, expr.Text(value))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	c.Time, c.Within, c.Skip = "ts", 10*second, ToNextRow
	c.References = []Reference{{Name: "r1", Kind: Last, Variable: -1, Column: "kind"}}
	c.Defines, c.Measures = []*expr.Node{is("ordered"), is("paid")}, []Measure{{Name: "kind", Value: kind}}
	config, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config),
		Inputs: []native.Input{{Schema: schema.MustParse("id:utf8,kind:utf8,ts:datetime")}}, Key: []string{"id"},
	}
}

func event(id, kind string, at int64) operatortest.Row {
	return operatortest.Of(at*second, id, kind, at*second)
}

func TestPartialMatchesExpireWithTheWatermark(t *testing.T) {
	r := operatortest.Open(t, ordersSpec(t, Config{Pattern: []Element{{Variable: 0, Least: 1, Most: 1}, {Variable: 1, Least: 1, Most: 1}}}), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, event("a", "ordered", 1), event("b", "ordered", 1), event("c", "viewed", 1))
	r.Watermark(0, element.Watermark{Time: 10*second - 1})
	r.Process(0, event("a", "paid", 10))
	r.Watermark(0, element.Watermark{Time: 30 * second})
	operatortest.SameTexts(t, "paid orders", operatortest.Materialise(t, r.Rows), operatortest.Materialise(t, []operatortest.Row{operatortest.Of(0, "a", "paid")}))
	r.RequireNoState()
}

// A match that waits for the absence of a row survives a restart, and its timer emits it exactly once.
func TestAWaitingMatchIsRestored(t *testing.T) {
	spec := ordersSpec(t, Config{Pattern: []Element{{Variable: 0, Least: 1, Most: 1}}, Absent: new(1)})
	before := operatortest.Open(t, spec, operatortest.KeepRows)
	before.Process(0, event("a", "ordered", 1), event("b", "ordered", 1), event("c", "ordered", 1), event("a", "viewed", 2))
	before.Watermark(0, element.Watermark{Time: 5 * second})
	segment := before.Barrier()
	spec.Restored = before.Items
	before.Close()

	after := operatortest.Open(t, spec, operatortest.KeepRows, segment)
	defer after.Close()
	after.Process(0, event("b", "paid", 10), event("c", "paid", 11)) // in time, and too late
	after.Watermark(0, element.Watermark{Time: 11*second - 2})
	if len(before.Rows)+len(after.Rows) > 0 {
		t.Fatalf("%v and %v are emitted before the deadline", before.Rows, after.Rows)
	}
	after.Watermark(0, element.Watermark{Time: 11*second - 1})
	after.Watermark(0, element.Watermark{Time: 60 * second})
	operatortest.SameTexts(t, "unpaid orders", operatortest.Materialise(t, after.Rows),
		operatortest.Materialise(t, []operatortest.Row{operatortest.Of(0, "a", "ordered"), operatortest.Of(0, "c", "ordered")}))
}
