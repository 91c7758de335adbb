package groupagg

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Compares distinct aggregates and string extremes over append-only input with a model that stores all values.
func TestDistinctValuesAndTextsOfRowsThatStay(t *testing.T) {
	in := native.Input{Schema: schema.MustParse("day:int64,user:int64?,name:utf8?,dear:bool?")}
	long, text := sqltype.Of(sqltype.BigInt), sqltype.String().Null()
	calls := []aggfunc.Call{
		{Fn: "COUNT", Column: "user", Distinct: true, Type: long, As: "users"},
		{Fn: "COUNT", Column: "user", Distinct: true, Filter: "dear", Type: long, As: "dear_users"},
		{Fn: "SUM", Column: "user", Distinct: true, Filter: "dear", Type: long.Null(), As: "dear_sum"},
		{Fn: "COUNT", Column: "name", Distinct: true, Type: long, As: "names"},
		{Fn: "MAX", Column: "name", Type: text, As: "last"},
		{Fn: "MIN", Column: "name", Filter: "dear", Type: text, As: "first"},
	}
	b, err := json.Marshal(Config{Calls: calls})
	if err != nil {
		t.Fatal(err)
	}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		orNull := func(v any) any {
			if r.IntN(9) == 0 {
				return nil
			}
			return v
		}
		for range 20 + r.IntN(300) {
			name := strings.Repeat("ab", 8+r.IntN(7)) + string(rune('a'+r.IntN(4)))
			if r.IntN(3) == 0 {
				name = name[:r.IntN(4)]
			}
			out = append(out, operatortest.Event{Row: operatortest.Of(batch.NoTime, r.Int64N(3), orNull(r.Int64N(20)), orNull(name), orNull(r.IntN(2) == 0))})
		}
		return out
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		for day := range int64(3) {
			users, dear, names := map[int64]bool{}, map[int64]bool{}, map[string]bool{}
			rows, sum, first, last := 0, any(nil), any(nil), any(nil)
			for _, e := range events {
				v := e.Row.Values
				if v[0] != day {
					continue
				}
				rows++
				loved, _ := v[3].(bool)
				if user, ok := v[1].(int64); ok {
					users[user] = true
					if loved && !dear[user] {
						dear[user] = true
						before, _ := sum.(int64)
						sum = before + user
					}
				}
				if name, ok := v[2].(string); ok {
					names[name] = true
					if last == nil || name > last.(string) {
						last = name
					}
					if loved && (first == nil || name < first.(string)) {
						first = name
					}
				}
			}
			if rows > 0 {
				out = append(out, operatortest.Of(batch.NoTime, day, int64(len(users)), int64(len(dear)), sum, int64(len(names)), last, first))
			}
		}
		return out
	}
	operatortest.Histories(t, operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: []native.Input{in}, Key: []string{"day"}}, operatortest.WhatHolds, generate, model)
}
