package rank

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestRanksOfLargeGroupsMatchAModel(t *testing.T) {
	for _, c := range []struct {
		config      string
		first, last int
	}{
		{`{"order":[{"column":"v"}],"number":"n","first":70}`, 70, 1000},
		{`{"order":[{"column":"v"}],"number":"n","last":20}`, 1, 20},
	} {
		spec := operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"k"}, Config: c.config,
			Inputs: []native.Input{{Schema: schema.MustParse("k:int64,v:int64")}},
		}
		generate := func(r *rand.Rand) (events []operatortest.Event) {
			for range 150 {
				events = append(events, operatortest.Event{Row: operatortest.Of(batch.NoTime, int64(1), r.Int64N(100))})
			}
			return events
		}
		operatortest.Histories(t, spec, operatortest.WhatHolds, generate, func(events []operatortest.Event) (out []operatortest.Row) {
			var values []int64
			for _, e := range events {
				values = append(values, e.Row.Values[1].(int64))
			}
			slices.Sort(values)
			for rank := c.first; rank <= min(c.last, len(values)); rank++ {
				out = append(out, operatortest.Of(batch.NoTime, int64(1), values[rank-1], int64(rank)))
			}
			return out
		})
	}
}
