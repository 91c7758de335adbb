package groupagg

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const second = 1_000_000

// openWithTTL opens an aggregation of v by g with a TTL of 10 s.
func openWithTTL(t *testing.T, changelog bool, calls ...aggfunc.Call) *operatortest.Run {
	t.Helper()
	for i := range calls {
		calls[i].Type, calls[i].As = sqltype.Of(sqltype.BigInt).Null(), fmt.Sprint("r", i)
	}
	config, err := json.Marshal(Config{Calls: calls, TTLMs: 10_000})
	if err != nil {
		t.Fatal(err)
	}
	r := operatortest.Open(t, operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"g"},
		Inputs: []native.Input{{Schema: schema.MustParse("g:utf8,v:int64?"), Changelog: changelog}},
	}, operatortest.KeepRows)
	t.Cleanup(r.Close)
	r.Advance(second)
	return r
}

func insert(v any) operatortest.Row { return operatortest.Of(batch.NoTime, "a", v) }
func remove(v any) operatortest.Row { return insert(v).As(batch.Delete) }

func TestRetractionsOfExpiredRowsAreIgnored(t *testing.T) {
	for name, c := range map[string]struct {
		rows []operatortest.Row
		want []any // COUNT(*), COUNT(v), SUM(v), MAX(v), COUNT(DISTINCT v)
	}{
		"deletes, then inserts": {
			[]operatortest.Row{remove(int64(10)), remove(int64(20)), insert(int64(5)), insert(int64(20))},
			[]any{int64(2), int64(2), int64(25), int64(20), int64(2)},
		},
		"an update": {
			[]operatortest.Row{insert(int64(10)).As(batch.UpdateBefore), insert(int64(11)).As(batch.UpdateAfter)},
			[]any{int64(1), int64(1), int64(11), int64(11), int64(1)},
		},
		"a delete empties the new group": {
			[]operatortest.Row{insert(int64(50)), remove(int64(10)), insert(int64(6))},
			[]any{int64(1), int64(1), int64(6), int64(6), int64(1)},
		},
		"the new group has only NULLs": {
			[]operatortest.Row{insert(nil), insert(nil), remove(int64(20)), insert(int64(20))},
			[]any{int64(2), int64(1), int64(20), int64(20), int64(1)},
		},
	} {
		for _, size := range []int{1, 2, 4} {
			t.Run(fmt.Sprintf("%s in batches of %d", name, size), func(t *testing.T) {
				r := openWithTTL(t, true, aggfunc.Call{Fn: "COUNT"}, aggfunc.Call{Fn: "COUNT", Column: "v"}, aggfunc.Call{Fn: "SUM", Column: "v"},
					aggfunc.Call{Fn: "MAX", Column: "v"}, aggfunc.Call{Fn: "COUNT", Column: "v", Distinct: true})
				r.Process(0, insert(int64(10)), insert(int64(20)))
				r.Advance(20 * second)
				r.Rows = nil
				for rows := range slices.Chunk(c.rows, size) {
					r.Process(0, rows...)
				}
				want := operatortest.Of(batch.NoTime, append([]any{"a"}, c.want...)...)
				operatortest.SameTexts(t, "result", operatortest.Materialise(t, r.Rows), []string{want.Text()})
			})
		}
	}
}

func TestResultOfALiveGroupDoesNotExpire(t *testing.T) {
	for _, changelog := range []bool{false, true} {
		r := openWithTTL(t, changelog, aggfunc.Call{Fn: "FIRST_VALUE", Column: "v"}, aggfunc.Call{Fn: "MAX", Column: "v"})
		for i := range int64(5) {
			r.Advance((1 + 6*i) * second)
			r.Process(0, insert(100-i))
		}
		want := operatortest.Of(batch.NoTime, "a", int64(100), int64(100))
		operatortest.SameTexts(t, "result", operatortest.Materialise(t, r.Rows), []string{want.Text()})
	}
}
