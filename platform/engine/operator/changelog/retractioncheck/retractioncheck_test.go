package retractioncheck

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

var spec = operatortest.Spec{
	Plan: Plan, New: func() operator.Operator { return New() }, Config: "{}", Key: []string{"k"}, DeadLetters: true, RetractableErrors: true,
	Inputs: []native.Input{{Schema: schema.MustParse("k:utf8"), Changelog: true}},
}

func TestARetractionInOnePartitionRemovesOnlyAnEarlierRow(t *testing.T) {
	operatortest.Histories(t, spec, operatortest.WhatHolds, func(r *rand.Rand) (events []operatortest.Event) {
		for range 300 {
			events = append(events, operatortest.Event{Row: operatortest.Of(0, fmt.Sprint(r.IntN(20))).As(batch.Kind(r.IntN(4)))})
		}
		return events
	}, func(events []operatortest.Event) (rows []operatortest.Row) {
		for _, e := range events {
			at := slices.IndexFunc(rows, func(r operatortest.Row) bool { return r.Values[0] == e.Row.Values[0] })
			if !batch.TakesBack(e.Row.Kind) {
				rows = append(rows, e.Row.As(batch.Insert))
			} else if at >= 0 {
				rows = slices.Delete(rows, at, at+1)
			}
		}
		return rows
	})
}

// The changelog is +a -a +a -a +b. One partition has its first and its fourth change, and is read first.
func TestTheOrderOfPartitionsDoesNotChangeACompleteChangelog(t *testing.T) {
	send := func(o *operatortest.Run, partition int32, key string, kind batch.Kind) {
		b := operatortest.Batch(nil, spec.Inputs[0].Schema, []operatortest.Row{operatortest.Of(0, key).As(kind)})
		b.Origin = &batch.Origin{Partition: partition}
		if err := o.Operator.Process(0, b); err != nil {
			t.Fatal(err)
		}
	}
	first := operatortest.Open(t, spec, operatortest.KeepRows)
	defer first.Close()
	send(first, 0, "a", batch.Insert)
	send(first, 0, "a", batch.Delete)
	segment, restored := first.Barrier(), spec
	restored.Restored = first.Items
	second := operatortest.Open(t, restored, operatortest.KeepRows, segment)
	defer second.Close()
	send(second, 1, "a", batch.Delete)
	send(second, 1, "a", batch.Insert)
	send(second, 1, "b", batch.Insert)
	operatortest.Equal(t, "rows", second.Rows, []operatortest.Row{operatortest.Of(0, "b")})
}
