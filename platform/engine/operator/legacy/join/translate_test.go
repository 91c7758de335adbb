package join

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

func translated(s operatortest.Spec) operatortest.Spec {
	return s.Translated(equijoin.Plan, func() operator.Operator { return equijoin.New() })
}

func TestTheSQLOperatorHasTheSameOutput(t *testing.T) {
	seed := testseed.Next(t)
	for i := range uint64(testseed.Size(60, 200)) {
		r := rand.New(rand.NewPCG(seed, i))
		pick := func(from ...string) string { return from[r.IntN(len(from))] }
		value := func() string {
			return pick("bool", "int16", "float32", "float64", "decimal(38,2)", "utf8", "binary", "timestamp") + pick("", "?")
		}
		keys := [][2]string{{"int8", "int64?"}, {"utf8?", "utf8"}, {"float32", "float64?"}}[r.IntN(3)]
		s := operatortest.Spec{Plan: Plan, New: newOperator, Key: []string{"k"}, Config: pick(`{}`, `{"right_prefix":"r_"}`, `{"ttl":"1h"}`)}
		for _, fields := range []string{"k:" + keys[0] + ",a:" + value(), pick("", "b:"+value()+",") + "k:" + keys[1]} {
			s.Inputs = append(s.Inputs, native.Input{Schema: schema.MustParse(fields), Changelog: r.IntN(2) == 0})
		}
		if operatortest.SameOutput(t, translated(s), s, i, 20, operatortest.EdgeEvents(r, s, 80)); t.Failed() {
			t.Fatalf("case %d: %s and %s", i, s.Inputs[0].Schema, s.Inputs[1].Schema)
		}
	}
}
