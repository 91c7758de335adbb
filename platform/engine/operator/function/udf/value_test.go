package udf

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	text   = sqltype.String().Null()
	bigint = sqltype.Of(sqltype.BigInt)
	double = sqltype.Of(sqltype.Double)
)

// invoke calls a function of a module: "go#weigh".
func invoke(t testing.TB, function string, gives sqltype.Type, takes []sqltype.Type, args ...*expr.Node) *expr.Node {
	t.Helper()
	n, err := expr.Invoke(function, false, gives, takes, "UTC", args...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func calls(t testing.TB, name string, args ...*expr.Node) *expr.Node {
	t.Helper()
	n, err := expr.Call(name, "UTC", args...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// calculating is a calc over the columns, whose expressions call functions.
func calculating(t testing.TB, deps Deps, columns string, c calc.Config) operatortest.Spec {
	t.Helper()
	out := CalcConfig{Config: c, Functions: map[string]Config{}}
	note := func(n *expr.Node) {
		module, function, _ := strings.Cut(n.Name, "#")
		out.Functions[n.Name] = Config{Module: module, Function: function, CallTimeoutMs: 100}
	}
	c.Where.Calls(note)
	for _, column := range c.Columns {
		column.Value.Calls(note)
	}
	text, err := json.Marshal(out)
	if err != nil {
		t.Fatal(err)
	}
	deps.Modules = &shared
	return operatortest.Spec{
		Plan: func(raw json.RawMessage, inputs []native.Input, _ []string) (native.Plan, error) {
			p, err := c.Plan(inputs[0], func(*expr.Node) (expr.Callee, error) { return nil, nil })
			p.Config = raw
			return p, err
		},
		New: func() operator.Operator { return NewCalc(deps) }, Config: string(text),
		Inputs: []native.Input{{Schema: schema.MustParse(columns)}}, DeadLetters: true,
	}
}

// Runs a query like SELECT s, CASE WHEN n > 50 THEN weigh(s) ELSE -1 END, same(s) FROM rows WHERE n > 10 AND weigh(s) >= 0
// over rows of which some make the function fail, crash or never return.
func TestAScalarFunctionRejectsOnlyTheRowsThatFail(t *testing.T) {
	s, n := expr.Column("s", text), expr.Column("n", bigint)
	weigh := invoke(t, "go#weigh", bigint, []sqltype.Type{text}, s)
	spec := calculating(t, Deps{}, "s:utf8?,n:int64", calc.Config{
		Where: calls(t, "AND", calls(t, ">", n, expr.Integer(10)), calls(t, ">=", calls(t, "COALESCE", weigh, expr.Integer(0)), expr.Integer(0))),
		Columns: []calc.Column{
			{Name: "s", Value: s},
			{Name: "w", Value: calls(t, "CASE", calls(t, ">", n, expr.Integer(50)), weigh, expr.Integer(-1))},
			{Name: "same", Value: invoke(t, "go#same", text, []sqltype.Type{text}, s)},
		},
	})
	alive := batch.Live()
	seed := testseed.Next(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	r := operatortest.Open(t, spec, operatortest.KeepRows)
	var want, refused []string
	for range 2 {
		var rows []operatortest.Row
		poison := []string{"panic", "loop", "x"}
		for i := range 300 {
			n := rng.Int64N(100)
			row := operatortest.Of(int64(i), fmt.Sprint(n-20), n)
			if i%97 == 5 {
				row.Values[0] = poison[i/97%len(poison)]
			} else if n%11 == 0 {
				row.Values[0] = nil
			}
			rows = append(rows, row)
			if n <= 10 {
				continue // the function is not called
			}
			s, _ := row.Values[0].(string)
			switch {
			case row.Values[0] == nil && n > 50:
				want = append(want, "[<nil> <nil> nothing]")
			case row.Values[0] == nil:
				want = append(want, "[<nil> -1 nothing]")
			case s == "panic":
				refused = append(refused, "panic: weigh: panic: values.go:15: on purpose")
			case s == "loop":
				refused = append(refused, "loop: weigh: ")
			case s == "x":
				refused = append(refused, `x: weigh: "x" is no number`)
			case n < 20: // a negative weight
			case n > 50:
				want = append(want, fmt.Sprintf("[%s %d %s]", s, 2*(n-20), s))
			default:
				want = append(want, fmt.Sprintf("[%s -1 %s]", s, s))
			}
		}
		if err := r.Operator.Process(0, operatortest.Batch(rng, spec.Inputs[0].Schema, rows)); err != nil {
			t.Fatal(err)
		}
	}
	if len(r.Rows) != len(want) || len(r.Refused) != len(refused) {
		t.Fatalf("%d rows and %d refused, want %d and %d", len(r.Rows), len(r.Refused), len(want), len(refused))
	}
	for i := range want {
		if got := fmt.Sprint(r.Rows[i].Values); got != want[i] {
			t.Fatalf("row %d is %s, want %s", i, got, want[i])
		}
	}
	for i := range refused {
		if !strings.HasPrefix(r.Refused[i], refused[i]) {
			t.Errorf("refused %s, want %s", r.Refused[i], refused[i])
		}
	}
	r.Close()
	if n := batch.Live() - alive; n != 0 {
		t.Errorf("%d batches or buffers are still alive", n)
	}
}

func TestVectorizedFunctionMatchesRowFunction(t *testing.T) {
	a, b := expr.Column("a", double), expr.Column("b", double.Null())
	var columns []calc.Column
	for _, f := range []string{"go#hypot", "go#hypot_rows", "c#hypot", "c#hypot_rows"} {
		columns = append(columns, calc.Column{Name: strings.ReplaceAll(f, "#", "_"), Value: invoke(t, strings.Replace(f, "c#", "values#", 1), double, []sqltype.Type{double, double}, a, b)})
	}
	r := operatortest.Open(t, calculating(t, Deps{}, "a:float64,b:float64?", calc.Config{Columns: columns}), operatortest.KeepRows)
	defer r.Close()
	var rows []operatortest.Row
	for i := range 3000 {
		row := operatortest.Of(0, float64(i), float64(i%7))
		if i%10 == 3 {
			row.Values[1] = nil
		}
		if i == 13 || i == 1500 {
			row.Values[0] = 13. // crashes the vectorized function
			row.Values[1] = 1.
		}
		rows = append(rows, row)
	}
	r.Process(0, rows...)
	if len(r.Rows) != len(rows)-2 || len(r.Refused) != 2 || !strings.HasPrefix(r.Refused[1], "13: hypot: panic: values.go:39: thirteen") {
		t.Fatalf("%d rows, refused %v", len(r.Rows), r.Refused)
	}
	i := -1
	for _, row := range rows {
		if row.Values[0] == 13. {
			continue
		}
		i++
		want := any(nil)
		if row.Values[1] != nil {
			want = math.Sqrt(row.Values[0].(float64)*row.Values[0].(float64) + row.Values[1].(float64)*row.Values[1].(float64))
		}
		for k, got := range r.Rows[i].Values {
			if got != want {
				t.Fatalf("%s of %v is %v, want %v", columns[k].Name, row.Values, got, want)
			}
		}
	}
}

func TestAFunctionThatEmitsNoRowReturnsNull(t *testing.T) {
	n := expr.Column("n", bigint)
	r := operatortest.Open(t, calculating(t, Deps{}, "n:int64", calc.Config{Columns: []calc.Column{
		{Name: "n", Value: n}, {Name: "v", Value: invoke(t, "go#several", bigint.Null(), []sqltype.Type{bigint}, n)},
	}}), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(0, int64(1)), operatortest.Of(0, int64(0)), operatortest.Of(0, int64(2)), operatortest.Of(0, int64(1)))
	if got := fmt.Sprint(len(r.Rows), r.Rows[0].Values, r.Rows[1].Values, r.Rows[2].Values, r.Refused); got != "3 [1 1] [0 <nil>] [1 1] [2: several returned more than one value]" {
		t.Error(got)
	}
}

// BenchmarkValues computes a hypotenuse from two columns, with UDFs and with a built-in expression.
func BenchmarkValues(b *testing.B) {
	x, y := expr.Column("a", double), expr.Column("b", double)
	both := []sqltype.Type{double, double}
	for _, c := range []struct {
		name  string
		value *expr.Node
	}{
		{"c/columns", invoke(b, "values#hypot", double, both, x, y)},
		{"c/rows", invoke(b, "values#hypot_rows", double, both, x, y)},
		{"go/columns", invoke(b, "go#hypot", double, both, x, y)},
		{"go/rows", invoke(b, "go#hypot_rows", double, both, x, y)},
		{"sql", calls(b, "SQRT", calls(b, "+", calls(b, "*", x, x), calls(b, "*", y, y)))},
	} {
		b.Run(c.name, func(b *testing.B) {
			const rows = 4096
			r := operatortest.Open(b, calculating(b, Deps{}, "a:float64,b:float64", calc.Config{Columns: []calc.Column{{Name: "c", Value: c.value}}}), operatortest.DropRows)
			defer r.Close()
			builder := batch.NewBuilder(schema.MustParse("a:float64,b:float64"))
			for i := range rows {
				builder.Column(0).AppendFloat64(float64(i + 20))
				builder.Column(1).AppendFloat64(float64(i%100) + 0.5)
				builder.EndRow(0)
			}
			batch := builder.Finish("", 0)
			defer batch.Release()
			one := func() {
				if err := r.Operator.Process(0, batch.Retain()); err != nil {
					b.Fatal(err)
				}
			}
			for range 200 {
				one()
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			cpu := cpuTime()
			b.ReportAllocs()
			for b.Loop() {
				one()
			}
			b.ReportMetric(float64(b.N*rows)/(cpuTime()-cpu).Seconds()/1e6, "Mrows/cpu-s")
			for _, v := range r.Operator.(*Calc).values {
				b.ReportMetric(float64(v.rowsPerCall), "rows/call") // fewer on a busy machine
			}
		})
	}
}

func TestHotSwapOfScalarFunctionsKeepsCounters(t *testing.T) {
	n := expr.Column("n", bigint)
	r := operatortest.Open(t, calculating(t, Deps{}, "n:int64", calc.Config{Columns: []calc.Column{
		{Name: "v", Value: invoke(t, "go#several", bigint.Null(), []sqltype.Type{bigint}, n)},
	}}), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(0, int64(1)))
	before := r.Operator.(*Calc)
	calls, next := before.ctx.Meter.GuestCalls.Load(), NewCalc(before.deps)
	if err := next.Follows(before, before.ctx.Config); err != nil {
		t.Fatal(err)
	}
	about := *before.ctx
	if err := next.Open(&about); err != nil {
		t.Fatal(err)
	}
	next.Succeed(before)
	if err := before.Close(); err != nil {
		t.Fatal(err)
	}
	r.Operator = next
	r.Process(0, operatortest.Of(0, int64(1)))
	if now := about.Meter.GuestCalls.Load(); len(r.Rows) != 2 || calls == 0 || now != 2*calls {
		t.Errorf("%d rows, %d calls after %d", len(r.Rows), now, calls)
	}
	if next.Follows(New(before.deps), nil) == nil {
		t.Error("it follows an operator of another kind")
	}
}
