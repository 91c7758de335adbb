package project

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
)

func TestTheSQLOperatorHasTheSameOutput(t *testing.T) {
	types := []struct{ name, wider, constants string }{
		{"int8", "int32", "1 300 -128"}, {"int32", "int64", "2 -5000000000"}, {"int64", "int64", "0 9223372036854775807"},
		{"float32", "float64", "0.1 0 -0.0 1e300"}, {"float64", "float64", "0.1 0"}, {"decimal(9,2)", "decimal(38,2)", "0.01 -0.04"},
		{"utf8", "utf8", `"" "a" "zz"`}, {"binary", "binary", `"a"`}, {"bool", "bool", "true false"},
		{"timestamp", "timestamp", "2"}, {"date32", "date32", `1 "1970-01-03"`}, {"time", "time", "1"}, {"datetime", "datetime", "2"},
	}
	seed := testseed.Next(t)
	for i := range uint64(testseed.Size(200, 600)) {
		r := rand.New(rand.NewPCG(seed, i))
		pick := func(from ...string) string { return from[r.IntN(len(from))] }
		var fields, columns, where []string
		for c := range 1 + r.IntN(3) {
			typ, null := types[r.IntN(len(types))], pick("", "?")
			fields = append(fields, fmt.Sprintf("c%d:%s%s", c, typ.name, null))
			columns = append(columns, fmt.Sprintf(`{"column":"c%d","as":"a%[1]d","cast":%q}`, c, pick("", typ.wider+null, typ.wider+"?")))
			op := pick("=", "!=", "<", "<=", ">", ">=", isNull, notNull)
			switch {
			case r.IntN(2) == 0:
			case op == isNull || op == notNull:
				where = append(where, fmt.Sprintf(`{"column":"c%d","op":%q}`, c, op))
			case typ.name != "bool" || op == "=" || op == "!=":
				where = append(where, fmt.Sprintf(`{"column":"c%d","op":%q,"value":%s}`, c, op, pick(strings.Fields(typ.constants)...)))
			}
		}
		s := spec(strings.Join(fields, ","), fmt.Sprintf(`{"columns":[%s],"where":[%s],"kind_column":%q}`,
			pick("", strings.Join(columns, ",")), strings.Join(where, ","), pick("", "op")))
		translated := s.Translated(calc.Plan, func() operator.Operator { return calc.New() })
		if operatortest.SameOutput(t, translated, s, i, 20, operatortest.EdgeEvents(r, s, 60)); t.Failed() {
			t.Fatalf("case %d: %s", i, fields)
		}
	}
}
