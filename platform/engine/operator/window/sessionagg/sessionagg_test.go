package sessionagg

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const second = int64(1e6)

// Compares the sessions of out-of-order rows, none of them late, with the sorted times of each user.
func TestSessionsAreRunsOfSortedTimes(t *testing.T) {
	const gap = 10 * second
	in := native.Input{Schema: schema.MustParse("user:int64,at:datetime")}
	b, err := json.Marshal(Config{Time: "at", Gap: gap, As: [3]string{"start", "end", "last"}, Calls: []aggfunc.Call{{Fn: "COUNT", Type: sqltype.Of(sqltype.BigInt), As: "n"}}})
	if err != nil {
		t.Fatal(err)
	}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		now := 100 * second
		for range 20 + r.IntN(300) {
			now += r.Int64N(4 * second)
			if r.IntN(12) == 0 {
				out = append(out, operatortest.Event{Mark: now - 30*second})
			}
			at := now - r.Int64N(15*second)
			out = append(out, operatortest.Event{Row: operatortest.Of(batch.NoTime, r.Int64N(4), at)})
		}
		return append(out, operatortest.Event{Mark: element.MaxTime})
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		users := map[int64][]int64{}
		for _, e := range events {
			if e.Mark == 0 {
				user := e.Row.Values[0].(int64)
				users[user] = append(users[user], e.Row.Values[1].(int64))
			}
		}
		for user, times := range users {
			slices.SortFunc(times, cmp.Compare[int64])
			for len(times) > 0 {
				n := 1
				for n < len(times) && times[n]-times[n-1] <= gap {
					n++
				}
				end := times[n-1] + gap
				out = append(out, operatortest.Of(batch.NoTime, user, int64(n), times[0], end, end-1000))
				times = times[n:]
			}
		}
		return out
	}
	operatortest.Histories(t, operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: []native.Input{in}, Key: []string{"user"}}, operatortest.WhatHolds, generate, model)
}

func TestAKeyWithoutSessionsHasNoState(t *testing.T) {
	b, err := json.Marshal(Config{Time: "at", Gap: second, As: [3]string{"start", "end", "last"}, Calls: []aggfunc.Call{
		{Fn: "COUNT", Column: "at", Distinct: true, Type: sqltype.Of(sqltype.BigInt), As: "n"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	r := operatortest.Open(t, operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Key: []string{"user"},
		Inputs: []native.Input{{Schema: schema.MustParse("user:int64,at:datetime")}},
	}, operatortest.KeepRows)
	defer r.Close()
	at := func(seconds int64) operatortest.Row { return operatortest.Of(batch.NoTime, int64(1), seconds*second) }
	r.Process(0, at(1), at(10))
	r.Watermark(0, element.Watermark{Time: 5 * second})
	r.Process(0, at(20), at(30)) // they must not reuse the number of the open session
	r.Watermark(0, element.Watermark{Time: 15 * second})
	r.Process(0, at(20), at(30))
	r.Watermark(0, element.Watermark{Time: 40 * second})
	var want []operatortest.Row
	for _, start := range []int64{second, 10 * second, 20 * second, 30 * second} {
		want = append(want, operatortest.Of(batch.NoTime, int64(1), int64(1), start, start+second, start+second-1000))
	}
	operatortest.Equal(t, "sessions", r.Rows, want)
	r.RequireNoState()
}
