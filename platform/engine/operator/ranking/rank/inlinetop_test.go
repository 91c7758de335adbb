package rank

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

var bids = native.Input{Schema: schema.MustParse("item:int64,price:int64?,note:int64")}

// Compares the top rows of each group by descending price with a full sort.
func TestTheFirstRowsMatchAFullSort(t *testing.T) {
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		for i := range 20 + r.IntN(300) {
			price := any(r.Int64N(30))
			if r.IntN(9) == 0 {
				price = nil
			}
			out = append(out, operatortest.Event{Row: operatortest.Of(batch.NoTime, r.Int64N(4), price, int64(i))})
		}
		return out
	}
	for _, c := range []Config{{Last: 1}, {Last: 1, LastWins: true}, {Last: 3, Number: "place"}, {First: 2, Last: 5}, {Last: 40, Number: "place"}} {
		c.Order = []ordering.By{{Column: "price", Descending: true}}
		b, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		model := func(events []operatortest.Event) (out []operatortest.Row) {
			groups := map[any][][]any{}
			for _, e := range events {
				groups[e.Row.Values[0]] = append(groups[e.Row.Values[0]], e.Row.Values)
			}
			for _, rows := range groups {
				if c.LastWins {
					slices.Reverse(rows)
				}
				slices.SortStableFunc(rows, func(a, b []any) int { return int(priceOf(b) - priceOf(a)) })
				for i, row := range rows[:min(len(rows), int(c.Last))] {
					if i+1 < int(c.First) {
						continue
					}
					if c.Number != "" {
						row = append(slices.Clone(row), int64(i+1))
					}
					out = append(out, operatortest.Of(batch.NoTime, row...))
				}
			}
			return out
		}
		spec := operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: []native.Input{bids}, Key: []string{"item"}}
		if few := spec.MustPlan(t).State[0].Codec == fewRows; few != (c.Last <= mostFew) {
			t.Errorf("%s: few %t", b, few)
		}
		operatortest.Histories(t, spec, operatortest.WhatHolds, generate, model)
	}
}

func TestOversizedRowDoesNotDisplaceOthers(t *testing.T) {
	r := operatortest.Open(t, operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: `{"last":1,"last_wins":true}`, DeadLetters: true,
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64,note:utf8")}}, Key: []string{"k"},
	}, operatortest.KeepRows)
	defer r.Close()
	note := func(text string) operatortest.Row { return operatortest.Of(batch.NoTime, int64(1), text) }
	r.Process(0, note("first"), note("second"), note(strings.Repeat("x", state.MaxValueBytes)))
	operatortest.SameTexts(t, "the last row", operatortest.Materialise(t, r.Rows), []string{note("second").Text()})
	if len(r.Refused) != 1 {
		t.Errorf("got the dead letters %q, want one", r.Refused)
	}
}

// priceOf treats NULL as the lowest price.
func priceOf(row []any) int64 {
	if v, ok := row[1].(int64); ok {
		return v
	}
	return -1
}
