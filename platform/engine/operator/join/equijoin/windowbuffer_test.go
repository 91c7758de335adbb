package equijoin

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// The histories place barriers at random, so a window can be in the buffer, in state or in both. A long string makes its
// batch bypass the buffer.
func TestWindowJoinPairsRowsWhereverTheyAreStored(t *testing.T) {
	const size, windows = 10_000, 6 // microseconds
	config, err := json.Marshal(Config{Join: Inner, RightKey: []string{"item", "tag", "closes"}, Closes: [2]string{"time", "closes"}})
	if err != nil {
		t.Fatal(err)
	}
	spec := operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"id", "name", "time"}, Inputs: []native.Input{
		{Schema: schema.MustParse("id:int64?,name:utf8,time:int64")}, {Schema: schema.MustParse("closes:int64,item:int64?,tag:utf8")},
	}}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		for window := range int64(windows) {
			for range r.IntN(40) {
				id, name, end := any(r.Int64N(4)), "a", (window+1+r.Int64N(2))*size
				switch r.IntN(30) {
				case 0, 1:
					id = nil
				case 2:
					name = strings.Repeat("b", 3000)
				}
				if r.IntN(2) == 0 {
					out = append(out, operatortest.Event{Row: operatortest.Of(batch.NoTime, id, name, end)})
				} else {
					out = append(out, operatortest.Event{Input: 1, Row: operatortest.Of(batch.NoTime, end, id, name)})
				}
			}
			mark := (window+1)*size + size/2
			out = append(out, operatortest.Event{Mark: mark}, operatortest.Event{Input: 1, Mark: mark})
		}
		return append(out, operatortest.Event{Mark: 2 * windows * size}, operatortest.Event{Input: 1, Mark: 2 * windows * size})
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		for _, a := range events {
			for _, b := range events {
				l, r := a.Row.Values, b.Row.Values
				if a.Mark == 0 && b.Mark == 0 && a.Input == 0 && b.Input == 1 && l[0] != nil && l[0] == r[1] && l[1] == r[2] && l[2] == r[0] {
					out = append(out, operatortest.Of(batch.NoTime, l[0], l[1], l[2], r[0], r[1], r[2]))
				}
			}
		}
		return out
	}
	operatortest.Histories(t, spec, operatortest.WhatHolds, generate, model)
}
