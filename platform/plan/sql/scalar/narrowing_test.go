package scalar

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

func TestArgumentsAreNotNarrowedSilently(t *testing.T) {
	const rejected, failed = "rejected", "failed"
	for _, c := range []struct{ value, parameter, want string }{
		{"CAST(-7 AS BIGINT)", "INT", "-7"},
		{"5000000000", "INT", failed},
		{"1.9", "INT", rejected},
		{"1e300", "FLOAT", rejected},
		{"0.5", "FLOAT", "0.5"},
		{"1.26", "DECIMAL(5, 1)", rejected},
		{"1.5e0", "DECIMAL(5, 1)", rejected},
		{"1.2", "DECIMAL(5, 2)", "1.20"},
		{"3", "DECIMAL(5, 1)", "3.0"},
		{"10000", "DECIMAL(5, 1)", failed},
		{"12345.6", "DECIMAL(5, 1)", failed},
		{"ARRAY[1.5, 2.5]", "ARRAY<DECIMAL(10, 2)>", "[1.50, 2.50]"},
		{"ARRAY[1.5, NULL]", "ARRAY<DOUBLE>", "[1.5, NULL]"},
		{"MAP['a', 1]", "MAP<STRING, BIGINT>", "{a=1}"},
		{"ARRAY[5000000000]", "ARRAY<INT>", rejected},
		{"ARRAY[ARRAY[1.26]]", "ARRAY<ARRAY<DECIMAL(5, 1)>>", rejected},
	} {
		e, invalid := syntax.ParseExpr("CAST(CAST(" + c.value + " AS " + c.parameter + ") AS STRING)")
		if invalid != nil {
			t.Fatal(invalid)
		}
		e.(*syntax.Cast).Value.(*syntax.Cast).Argument = "the argument"
		n, err := (&Binder{Scope: nothing{}, Zone: "UTC"}).Bind(e)
		got := failed // a cast that fails is not folded
		if err != nil && strings.Contains(err.Message, "the argument has type") {
			got = rejected
		} else if err != nil {
			t.Fatal(err)
		} else if n.Op == expr.OpConstant {
			got = n.Value.Text
		}
		if got != c.want {
			t.Errorf("%s as %s: got %s, want %s", c.value, c.parameter, got, c.want)
		}
	}
}
