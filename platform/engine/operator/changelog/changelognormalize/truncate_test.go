package changelognormalize

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestTruncateDeletesAllEarlierRows(t *testing.T) {
	spec := spec
	spec.Config = "{}"
	operatortest.Histories(t, spec, operatortest.WhatHolds, func(r *rand.Rand) (events []operatortest.Event) {
		for i := range 3 * deleteRows {
			row := operatortest.Of(0, fmt.Sprint("c", r.IntN(4*deleteRows)), int64(i)).As(batch.UpdateAfter)
			if i > 2*deleteRows && r.IntN(200) == 0 {
				row = operatortest.Of(0, "", nil).As(batch.Truncate)
			}
			events = append(events, operatortest.Event{Row: row})
		}
		return events
	}, func(events []operatortest.Event) []operatortest.Row {
		rows := map[any]operatortest.Row{}
		for _, e := range events {
			if rows[e.Row.Values[0]] = e.Row.As(batch.Insert); e.Row.Kind == batch.Truncate {
				clear(rows)
			}
		}
		return slices.Collect(maps.Values(rows))
	})
}
