package boundedtable

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var inputsOfTest = []native.Input{
	{Schema: schema.MustParse("id:int64?,least:int64")},
	{Schema: schema.MustParse("item:int64?,price:int64"), Changelog: true},
}

// The table ends at a random point in the stream. Every row joins with the table's final content, whenever it arrives.
func TestRowsAreJoinedWithTheCompleteTable(t *testing.T) {
	long := sqltype.Of(sqltype.BigInt)
	enough, err := expr.Call(">=", "", expr.Column("price", long), expr.Column("least", long))
	if err != nil {
		t.Fatal(err)
	}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		end := 10 + r.IntN(100)
		var held []operatortest.Row
		for i := range end + r.IntN(100) {
			id := any(r.Int64N(9))
			if r.IntN(9) == 0 {
				id = nil
			}
			switch {
			case i == end:
				out = append(out, operatortest.Event{Input: table, Mark: element.MaxTime})
			case i > end || r.IntN(2) == 0:
				out = append(out, operatortest.Event{Input: rows, Row: operatortest.Of(batch.NoTime, id, r.Int64N(50))})
			case len(held) > 0 && r.IntN(3) == 0:
				n := r.IntN(len(held))
				row := held[n]
				row.Kind = batch.Delete
				held = append(held[:n:n], held[n+1:]...)
				out = append(out, operatortest.Event{Input: table, Row: row})
			default:
				held = append(held, operatortest.Of(batch.NoTime, id, r.Int64N(50)))
				out = append(out, operatortest.Event{Input: table, Row: held[len(held)-1]})
			}
		}
		return append(out, operatortest.Event{Input: table, Mark: element.MaxTime})
	}
	for variant := range 8 {
		keep, small, condition := variant&1 != 0, variant&2 != 0, []*expr.Node{nil, enough}[variant/4]
		model := func(events []operatortest.Event) (out []operatortest.Row) {
			count := map[[2]any]int{}
			for _, e := range events {
				if e.Input == table && e.Mark == 0 {
					if e.Row.Kind == batch.Delete {
						count[[2]any(e.Row.Values)]--
					} else {
						count[[2]any(e.Row.Values)]++
					}
				}
			}
			for _, e := range events {
				if e.Input == table {
					continue
				}
				found := false
				for held, n := range count {
					for range n {
						if held[0] != nil && held[0] == e.Row.Values[0] && (condition == nil || held[1].(int64) >= e.Row.Values[1].(int64)) {
							found = true
							out = append(out, operatortest.Of(batch.NoTime, e.Row.Values[0], e.Row.Values[1], held[0], held[1]))
						}
					}
				}
				if !found && keep {
					out = append(out, operatortest.Of(batch.NoTime, e.Row.Values[0], e.Row.Values[1], nil, nil))
				}
			}
			return out
		}
		c, err := json.Marshal(Config{RightKey: []string{"item"}, Keep: keep, Condition: condition})
		if err != nil {
			t.Fatal(err)
		}
		spec := operatortest.Spec{Plan: Plan, New: func() operator.Operator {
			o := New()
			if small {
				o.room = 700 // the cache fills up after a few keys
			}
			return o
		}, Config: string(c), Inputs: inputsOfTest, Key: []string{"id"}}
		operatortest.Histories(t, spec, operatortest.WhatHolds, generate, model)
	}
}

func TestTheWatermarkWaitsForAnIdleTable(t *testing.T) {
	spec := operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: `{"right_key":["item"]}`, Inputs: inputsOfTest, Key: []string{"id"}}
	r := operatortest.Open(t, spec, operatortest.KeepRows)
	defer r.Close()
	r.Process(table, operatortest.Of(batch.NoTime, int64(1), int64(10)))
	r.Process(rows, operatortest.Of(batch.NoTime, int64(1), int64(0)))
	r.Watermark(rows, element.Watermark{Time: 100})
	r.Watermark(table, element.Watermark{Time: element.MinTime, Status: element.Idle})
	if len(r.Marks) > 0 {
		t.Fatalf("the watermark %v has overtaken a waiting row", r.Marks)
	}
	r.Watermark(table, element.Watermark{Time: element.MaxTime, Status: element.Finished})
	if len(r.Rows) != 1 || len(r.Marks) != 1 || r.Marks[0].Time != 100 {
		t.Errorf("got the rows %v and the watermarks %v, want one row and the watermark 100", r.Rows, r.Marks)
	}
}
