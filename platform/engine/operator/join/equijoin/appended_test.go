package equijoin

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var sidesOfTest = []native.Input{
	{Schema: schema.MustParse("id:int64?,least:int64,name:utf8?")},
	{Schema: schema.MustParse("item:int64?,price:int64,note:utf8")},
}

func specOf(t testing.TB, c Config) operatortest.Spec {
	c.Join, c.RightKey = Inner, []string{"item"}
	b, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: sidesOfTest, Key: []string{"id"}}
}

func TestAppendOnlyRowsAreJoinedWithEachMatchOnce(t *testing.T) {
	long := sqltype.Of(sqltype.BigInt)
	enough, err := expr.Call(">=", "", expr.Column("price", long), expr.Column("least", long))
	if err != nil {
		t.Fatal(err)
	}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		for range 20 + r.IntN(300) {
			id, input := any(r.Int64N(9)), r.IntN(2)
			if r.IntN(9) == 0 {
				id = nil
			}
			text := strings.Repeat("x", r.IntN(6)*r.IntN(60))
			out = append(out, operatortest.Event{Input: input, Row: operatortest.Of(batch.NoTime, id, r.Int64N(50), text)})
		}
		return out
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		for i, a := range events {
			for _, b := range events[:i] {
				l, r := a.Row.Values, b.Row.Values
				if a.Input == 1 {
					l, r = r, l
				}
				if a.Input != b.Input && l[0] != nil && l[0] == r[0] && r[1].(int64) >= l[1].(int64) {
					out = append(out, operatortest.Of(batch.NoTime, append(append([]any{}, l...), r...)...))
				}
			}
		}
		return out
	}
	operatortest.Histories(t, specOf(t, Config{Condition: enough}), operatortest.WhatHolds, generate, model)
}

func TestManyLongRowsOfAKeySpanSeveralEntries(t *testing.T) {
	s := specOf(t, Config{})
	s.DeadLetters = true
	o := operatortest.Open(t, s, operatortest.KeepRows)
	defer o.Close()
	var rows []operatortest.Row
	for i := range int64(7) {
		rows = append(rows, operatortest.Of(batch.NoTime, int64(1), i, strings.Repeat("a", 30_000)))
	}
	rows = append(rows, operatortest.Of(batch.NoTime, int64(1), int64(7), strings.Repeat("b", 2<<20)))
	o.Process(1, rows...)
	o.Process(0, operatortest.Of(batch.NoTime, int64(1), int64(0), "one"))
	got := ""
	for _, r := range o.Rows {
		got += fmt.Sprint(r.Values[4], " ", len(r.Values[5].(string)), ";")
	}
	if want := "0 30000;1 30000;2 30000;3 30000;4 30000;5 30000;6 30000;"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if len(o.Refused) != 1 || !strings.Contains(o.Refused[0], "select fewer columns") {
		t.Errorf("refused %.200v", o.Refused)
	}
}

// A batch of integers is packed column by column unless it contains a NULL.
func TestRowsOfAFixedSizeMatchAModel(t *testing.T) {
	spec := specOf(t, Config{})
	spec.Inputs = []native.Input{{Schema: schema.MustParse("id:int64?,x:int64")}, {Schema: schema.MustParse("item:int64?,y:datetime")}}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		for input := range 4 {
			for range r.IntN([]int{8, 70}[r.IntN(2)]) {
				id := any(r.Int64N(8))
				if r.IntN(50) == 0 {
					id = nil
				}
				out = append(out, operatortest.Event{Input: input % 2, Row: operatortest.Of(batch.NoTime, id, r.Int64())})
			}
		}
		return out
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		for _, a := range events {
			for _, b := range events {
				if l, r := a.Row.Values, b.Row.Values; a.Input < b.Input && l[0] != nil && l[0] == r[0] {
					out = append(out, operatortest.Of(batch.NoTime, l[0], l[1], r[0], r[1]))
				}
			}
		}
		return out
	}
	operatortest.Histories(t, spec, operatortest.WhatHolds, generate, model)

	var rows []operatortest.Row
	for i := range int64(2 * batch.MaxRows) { // several entries
		rows = append(rows, operatortest.Of(batch.NoTime, int64(1), i))
	}
	stored := func(rows []operatortest.Row) string {
		o := operatortest.Open(t, spec, operatortest.KeepRows)
		defer o.Close()
		o.Process(0, rows...)
		return fmt.Sprintf("%v", o.Barrier())
	}
	if stored(rows) != stored(append(rows, operatortest.Of(batch.NoTime, nil, int64(0)))) {
		t.Error("the checkpoint differs from that of rows that are packed one by one")
	}
}
