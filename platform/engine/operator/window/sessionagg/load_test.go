package sessionagg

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

func TestManyOpenSessionsMatchAModel(t *testing.T) {
	const millisecond, gap, span = 1000, 5000, 2000
	spec := operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"k"},
		Config: `{"time":"at","gap":5000,"as":["s","e","t"],"calls":[{"fn":"COUNT","type":{"kind":"BIGINT","nullable":true},"as":"n"}]}`,
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64,at:timestamp")}},
	}
	generate := func(r *rand.Rand) (events []operatortest.Event) {
		for range 400 {
			events = append(events, operatortest.Event{Row: operatortest.Of(batch.NoTime, int64(1), (r.Int64N(span)-span/2)*millisecond)})
		}
		for mark := int64(1 - span/2); mark < span; mark += 1 + r.Int64N(100) {
			events = append(events, operatortest.Event{Mark: mark*millisecond - 1})
		}
		return events
	}
	operatortest.Histories(t, spec, operatortest.EveryRow, generate, func(events []operatortest.Event) (out []operatortest.Row) {
		var times []int64
		for _, e := range events {
			if e.Mark == 0 {
				times = append(times, e.Row.Values[1].(int64))
			}
		}
		slices.Sort(times)
		first := 0
		for i, at := range times {
			if i+1 == len(times) || times[i+1] > at+gap {
				out = append(out, operatortest.Of(batch.NoTime, int64(1), int64(i+1-first), times[first], at+gap, at+gap-millisecond))
				first = i + 1
			}
		}
		return out
	})
}
