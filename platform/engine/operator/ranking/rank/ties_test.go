package rank

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestRetractionsAmongManyTiesMatchAModel(t *testing.T) {
	const limit = 40
	for _, lastWins := range []bool{false, true} {
		spec := operatortest.Spec{
			Plan: Plan, New: func() operator.Operator { return New() }, Key: []string{"k"},
			Config: fmt.Sprintf(`{"last":%d,"number":"n","last_wins":%t}`, limit, lastWins),
			Inputs: []native.Input{{Schema: schema.MustParse("k:int64,v:int64"), Changelog: true}},
		}
		generate := func(r *rand.Rand) (events []operatortest.Event) {
			for i := range 500 {
				row := operatortest.Of(batch.NoTime, int64(1), r.Int64N(150))
				if i > 100 && r.IntN(2) == 0 { // the row may be absent
					row = row.As(batch.Delete)
				}
				events = append(events, operatortest.Event{Row: row})
			}
			return events
		}
		operatortest.Histories(t, spec, operatortest.WhatHolds, generate, func(events []operatortest.Event) (out []operatortest.Row) {
			var ranked []any
			for _, e := range events {
				switch v := e.Row.Values[1]; {
				case e.Row.Kind == batch.Delete:
					if at := slices.Index(ranked, v); at >= 0 {
						ranked = slices.Delete(ranked, at, at+1)
					}
				case lastWins:
					ranked = slices.Insert(ranked, 0, v)
				default:
					ranked = append(ranked, v)
				}
			}
			for i, v := range ranked[:min(limit, len(ranked))] {
				out = append(out, operatortest.Of(batch.NoTime, int64(1), v, int64(i+1)))
			}
			return out
		})
	}
}
