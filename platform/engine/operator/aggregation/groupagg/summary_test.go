package groupagg

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestSummarizedBatchesEqualSingleRows(t *testing.T) {
	long := sqltype.Of(sqltype.BigInt)
	calls := []aggfunc.Call{{Fn: "COUNT", Type: long}, {Fn: "COUNT", Filter: "f", Type: long}, {Fn: "COUNT", Filter: "g", Type: long}}
	for _, column := range []string{"x", "y", "z"} {
		for _, c := range []aggfunc.Call{
			{Fn: "SUM"}, {Fn: "AVG"}, {Fn: "AVG", Precise: true}, {Fn: "MIN"}, {Fn: "MAX"}, {Fn: "MAX", Filter: "f"},
			{Fn: "SUM", Distinct: true, Filter: "g"}, {Fn: "COUNT", Distinct: column != "x"},
		} {
			c.Column, c.Type = column, long.Null()
			calls = append(calls, c)
		}
	}
	for i := range calls {
		calls[i].As = fmt.Sprint("r", i)
	}
	config, err := json.Marshal(Config{Calls: calls})
	if err != nil {
		t.Fatal(err)
	}
	spec := operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"k"},
		Inputs: []native.Input{{Schema: schema.MustParse("k:bool?,x:int64,y:int64,z:int64?,f:bool,g:bool?")}}}
	generate := func(r *rand.Rand) []operatortest.Event { return operatortest.EdgeEvents(r, spec, 20+r.IntN(100)) }
	operatortest.Histories(t, spec, operatortest.WhatHolds, generate, operatortest.RowByRow(t, spec))
}
