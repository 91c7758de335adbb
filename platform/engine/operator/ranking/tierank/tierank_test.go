package tierank

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
)

func specOf(c Config) operatortest.Spec {
	c.Order = []ordering.By{{Column: "v", Descending: true}}
	config, _ := json.Marshal(c) // plain data
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"k"}, Config: string(config),
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64,v:int64,x:int64"), Changelog: c.Changes}},
	}
}

// model ranks each current row by counting the greater values of its key.
func model(c Config, events []operatortest.Event) (out []operatortest.Row) {
	var rows [][]any
	for _, e := range events {
		if e.Row.Kind != batch.Delete {
			rows = append(rows, e.Row.Values)
		} else if at := slices.IndexFunc(rows, func(r []any) bool { return slices.Equal(r, e.Row.Values) }); at >= 0 {
			rows = slices.Delete(rows, at, at+1)
		}
	}
	for _, row := range rows {
		var greater []any
		for _, other := range rows {
			if other[0] == row[0] && other[1].(int64) > row[1].(int64) && (!c.Dense || !slices.Contains(greater, other[1])) {
				greater = append(greater, other[1])
			}
		}
		rank := int64(len(greater) + 1)
		if c.Number != "" {
			row = append(slices.Clone(row), rank)
		}
		if c.First <= rank && rank <= c.Last {
			out = append(out, operatortest.Of(batch.NoTime, row...))
		}
	}
	return out
}

func TestResultsMatchAModel(t *testing.T) {
	for _, c := range []Config{{Last: 1}, {Last: 5, Number: "n"}, {First: 3, Last: 6}, {First: 2, Last: 3, Dense: true, Number: "n"}} {
		for _, c.Changes = range []bool{false, true} {
			generate := func(r *rand.Rand) (events []operatortest.Event) {
				for range 80 {
					row := operatortest.Of(batch.NoTime, r.Int64N(2), r.Int64N(8), r.Int64N(2))
					if c.Changes && r.IntN(2) == 0 { // the row may be absent
						row = row.As(batch.Delete)
					}
					events = append(events, operatortest.Event{Row: row})
				}
				return events
			}
			operatortest.Histories(t, specOf(c), operatortest.WhatHolds, generate, func(events []operatortest.Event) []operatortest.Row { return model(c, events) })
		}
	}
}

func TestDisplacedRowsOfAnAppendOnlyInputAreDeleted(t *testing.T) {
	r := operatortest.Open(t, specOf(Config{Last: 1}), 0)
	defer r.Close()
	for v := range int64(100) {
		r.Process(0, operatortest.Of(batch.NoTime, int64(1), v, int64(0)), operatortest.Of(batch.NoTime, int64(1), v/2, int64(0)))
	}
	if entries := r.Barrier(); len(entries) != 2 {
		t.Errorf("the state has %d entries, want one row and its peer count", len(entries))
	}
}
