package udf

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func outside(module, function, column string, gives sqltype.Type) aggfunc.Call {
	return aggfunc.Call{Fn: module + "#" + function, Module: module, Function: function, Column: column, Type: gives.Null(), As: function}
}

func jsonOf(t testing.TB, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// The mean that a module computes over a changelog equals the mean of the current rows, for any batching and any restore point.
func TestAnAggregateOfAModuleFollowsChanges(t *testing.T) {
	spec := operatortest.Spec{
		Plan: groupagg.Plan, New: func() operator.Operator { return groupagg.With(NewFolders(Deps{Modules: &shared})) },
		Config: jsonOf(t, groupagg.Config{Changes: true, Calls: []aggfunc.Call{
			outside(goModule, "strict_mean", "x", double), {Fn: "COUNT", Type: bigint, As: "n"},
		}}),
		DeadLetters: true,
		Inputs:      []native.Input{{Schema: schema.MustParse("k:int64,x:float64?"), Changelog: true}}, Key: []string{"k"},
	}
	generate := func(r *rand.Rand) (out []operatortest.Event) {
		var there []operatortest.Row
		for range 20 + r.IntN(200) {
			if len(there) > 0 && r.IntN(3) == 0 {
				at := r.IntN(len(there))
				out = append(out, operatortest.Event{Row: there[at].As(batch.Delete)})
				there = slices.Delete(there, at, at+1)
				continue
			}
			row := operatortest.Of(batch.NoTime, r.Int64N(4), float64(20+r.IntN(50)))
			switch r.IntN(9) {
			case 0:
				row.Values[1] = nil
			case 1:
				row.Values[1] = -1. // which the function rejects
			}
			there = append(there, row)
			out = append(out, operatortest.Event{Row: row})
		}
		return out
	}
	model := func(events []operatortest.Event) (out []operatortest.Row) {
		for k := range int64(4) {
			rows, n, sum := int64(0), 0., 0.
			for _, e := range events {
				sign := int64(1)
				if e.Row.Kind == batch.Delete {
					sign = -1
				}
				if e.Row.Values[0] != k || e.Row.Values[1] == -1. {
					continue
				}
				rows += sign
				if x, ok := e.Row.Values[1].(float64); ok {
					n, sum = n+float64(sign), sum+float64(sign)*x
				}
			}
			if rows == 0 {
				continue
			}
			row := operatortest.Of(batch.NoTime, k, nil, rows)
			if n > 0 {
				row.Values[1] = sum / n
			}
			out = append(out, row)
		}
		return out
	}
	operatortest.Histories(t, spec, operatortest.WhatHolds, generate, model)
}

func TestOnlyTheRowThatCrashesAnAggregateIsRejected(t *testing.T) {
	r := operatortest.Open(t, operatortest.Spec{
		Plan: groupagg.Plan, New: func() operator.Operator { return groupagg.With(NewFolders(Deps{Modules: &shared})) },
		Config: jsonOf(t, groupagg.Config{AtEnd: true, Calls: []aggfunc.Call{outside(goModule, "mean", "x", double), {Fn: "COUNT", Type: bigint, As: "n"}}}),
		Inputs: []native.Input{{Schema: schema.MustParse("x:float64,k:int64")}}, Key: []string{"k"}, DeadLetters: true,
	}, operatortest.KeepRows)
	defer r.Close()
	var rows []operatortest.Row
	for i := range 100 {
		rows = append(rows, operatortest.Of(batch.NoTime, 20., int64(i%2)))
	}
	rows[17].Values[0], rows[40].Values[0], rows[98].Values[0] = 7., 13., 13.
	r.Process(0, append(rows, operatortest.Of(batch.NoTime, 7., int64(5)))...)
	if err := r.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range r.Rows {
		got = append(got, fmt.Sprint(row.Values))
	}
	slices.Sort(got)
	if text := strings.Join(got, " "); text != "[0 20 48] [1 20 49]" {
		t.Errorf("the groups are %s", text)
	}
	slices.Sort(r.Refused)
	if text := strings.Join(r.Refused, "\n"); len(r.Refused) != 4 || strings.Count(text, "seven brings no luck") != 2 || strings.Count(text, "thirteen (") != 2 {
		t.Errorf("refused are\n%s", text)
	}
}

func TestAFailedRemoveIsAPermanentError(t *testing.T) {
	r := operatortest.Open(t, operatortest.Spec{
		Plan: groupagg.Plan, New: func() operator.Operator { return groupagg.With(NewFolders(Deps{Modules: &shared})) },
		Config: jsonOf(t, groupagg.Config{Changes: true, Calls: []aggfunc.Call{outside(goModule, "mean", "x", double)}}),
		Inputs: []native.Input{{Schema: schema.MustParse("x:float64,k:int64"), Changelog: true}}, Key: []string{"k"},
		DeadLetters: true, RetractableErrors: true,
	}, operatortest.KeepRows)
	defer r.Close()
	valid, failing := operatortest.Of(batch.NoTime, 20., int64(1)), operatortest.Of(batch.NoTime, 7., int64(1))
	r.Process(0, valid, valid, failing)
	r.Process(0, failing.As(batch.Delete)) // cancels the error without a call
	r.Process(0, failing.As(batch.Delete))
	if at := slices.IndexFunc(r.Refused, func(s string) bool { return strings.Contains(s, "permanent: ") }); at != 2 {
		t.Errorf("got the errors %q, want only the third to be permanent", r.Refused)
	}
}

// Sessions that a late row joins are merged by the functions, in Go and in C.
func TestPartsOfASessionAreMergedByTheModule(t *testing.T) {
	r := operatortest.Open(t, operatortest.Spec{
		Plan: sessionagg.Plan, New: func() operator.Operator { return sessionagg.With(NewFolders(Deps{Modules: &shared})) },
		Config: jsonOf(t, sessionagg.Config{Time: "at", Gap: 6, As: [3]string{"start", "end", "time"}, Calls: []aggfunc.Call{
			outside(goModule, "mean", "x", double), outside("range", "range", "x", double),
		}}),
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64,at:timestamp,x:float64")}}, Key: []string{"k"},
	}, operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(0, int64(1), int64(100), 1.), operatortest.Of(0, int64(1), int64(110), 6.))
	r.Process(0, operatortest.Of(0, int64(1), int64(105), 2.))
	r.Watermark(0, element.Watermark{Time: 10_000})
	if len(r.Rows) != 1 || fmt.Sprint(r.Rows[0].Values[:3]) != "[1 3 5]" {
		t.Errorf("the sessions are %v", r.Rows)
	}
}
