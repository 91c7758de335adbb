package scalar

import (
	"testing"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Binding evaluates constant calls, which must return a value or an error.
func FuzzPostgresPatterns(f *testing.F) {
	f.Add(`FMDDth "of\"" Month`, "1st", int64(0))
	f.Add("YYYY-MM-DD HH:MI:SS.US AM", "2024-02-29 01:02:03.4 pm", int64(-1))
	f.Add("FM$9,990.09%", "", int64(-1234))
	f.Add("%I %2$L %%", `{"a": [1, "b"]}`, int64(1))
	f.Fuzz(func(_ *testing.T, pattern, input string, n int64) {
		call := func(name string, args ...*expr.Node) { expr.Call(expr.PostgresPrefix+name, "Europe/Oslo", args...) }
		call("TO_CHAR", expr.Integer(n), expr.Text(pattern))
		call("TO_CHAR", expr.Literal(sqltype.TimeOf(sqltype.TimestampLTZ, 6), expr.Constant{Int: n}), expr.Text(pattern))
		call("TO_TIMESTAMP", expr.Text(input), expr.Text(pattern))
		call("FORMAT", expr.Text(pattern), expr.Text(input), expr.Integer(n))
		call("->>", expr.Text(input), expr.Text(pattern))
		call("->>", expr.Text(input), expr.Integer(n))
	})
}
