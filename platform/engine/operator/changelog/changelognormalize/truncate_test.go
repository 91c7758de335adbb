package changelognormalize

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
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

func TestASweepDeletesTheRowsThatHaveNotOccurredSinceTheLastMark(t *testing.T) {
	spec := spec
	spec.Config = "{}"
	operatortest.Histories(t, spec, operatortest.WhatHolds, func(r *rand.Rand) (events []operatortest.Event) {
		add := func(kind batch.Kind, n int) {
			for range n {
				events = append(events, operatortest.Event{Row: operatortest.Of(0, fmt.Sprint("c", r.IntN(60)), r.Int64N(2)).As(kind)})
			}
		}
		for range 3 {
			add(batch.Insert, 60)
			for range 1 + r.IntN(2) {
				add(frame.KindMark, 1)
				add(batch.Insert, 30)
				add(batch.Delete, 5)
			}
			add(frame.KindSweep, 1)
		}
		return events
	}, func(events []operatortest.Event) []operatortest.Row {
		rows, seen := map[any]operatortest.Row{}, map[any]bool{}
		for _, e := range events {
			switch key := e.Row.Values[0]; e.Row.Kind {
			case frame.KindMark:
				clear(seen)
			case frame.KindSweep:
				maps.DeleteFunc(rows, func(key any, _ operatortest.Row) bool { return !seen[key] })
			case batch.Delete:
				delete(rows, key)
			default:
				rows[key], seen[key] = e.Row, true
			}
		}
		return slices.Collect(maps.Values(rows))
	})
}
