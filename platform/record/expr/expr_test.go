package expr

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/coretime"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func must(t testing.TB, n *Node, err error) *Node {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func call(t testing.TB, name string, args ...*Node) *Node {
	t.Helper()
	n, err := Call(name, "UTC", args...)
	return must(t, n, err)
}

// rows has n: 1, 2, NULL, 0 and s: a, bb, NULL, ”.
func rows() *batch.Batch {
	b := batch.NewBuilder(schema.MustParse("n:int32?,s:utf8?,x:float64"))
	for i, n := range []int32{1, 2, -1, 0} {
		if n < 0 {
			b.Column(0).AppendNull()
			b.Column(1).AppendNull()
		} else {
			b.Column(0).AppendInt32(n)
			b.Column(1).AppendString([]string{"a", "bb", "", ""}[i])
		}
		b.Column(2).AppendFloat64(float64(i) + 0.5)
		b.EndRow(0)
	}
	return b.Finish("", 0)
}

var (
	n = Column("n", sqltype.Of(sqltype.Int).Null())
	s = Column("s", sqltype.String().Null())
	x = Column("x", sqltype.Of(sqltype.Double))
)

func texts4(t *testing.T, node *Node) ([4]string, []RowError) {
	t.Helper()
	b := rows()
	defer b.Release()
	p := NewProgram(b.Schema)
	i, err := p.Add(node)
	if err != nil {
		t.Fatal(err)
	}
	var out [4]string
	for range 2 { // the memory of the first batch is reused
		p.Load(b, 0)
		v := p.Value(i)
		for row := range int32(4) {
			out[row] = "NULL"
			if !v.Null(row) {
				out[row] = string(appendValue(nil, node.Type, v, row))
			}
		}
	}
	return out, p.Failed()
}

func TestExpressionsOverColumns(t *testing.T) {
	zero, one := Integer(0), Integer(1)
	for _, c := range []struct {
		node *Node
		want [4]string
	}{
		{call(t, "+", n, one), [4]string{"2", "3", "NULL", "1"}},
		{call(t, "*", x, x), [4]string{"0.25", "2.25", "6.25", "12.25"}},
		{call(t, ">", n, one), [4]string{"FALSE", "TRUE", "NULL", "FALSE"}},
		{call(t, "AND", call(t, "<>", n, zero), call(t, ">", call(t, "/", Integer(4), n), Integer(2))), [4]string{"TRUE", "FALSE", "NULL", "FALSE"}},
		{call(t, "OR", call(t, "IS NULL", n), call(t, "=", n, one)), [4]string{"TRUE", "FALSE", "TRUE", "FALSE"}},
		{call(t, "COALESCE", s, Text("none")), [4]string{"a", "bb", "none", ""}},
		{call(t, "CASE", call(t, "=", n, zero), Text("zero"), call(t, "IS NULL", n), Text("nothing"), s), [4]string{"a", "bb", "nothing", "zero"}},
		{call(t, "||", s, Text("!"), s), [4]string{"a!a", "bb!bb", "NULL", "!"}},
		{call(t, "IS NOT DISTINCT FROM", n, NullOf(n.Type)), [4]string{"FALSE", "FALSE", "TRUE", "FALSE"}},
		{call(t, "GREATEST", n, one), [4]string{"1", "2", "NULL", "1"}},
	} {
		got, failed := texts4(t, c.node)
		if got != c.want || len(failed) > 0 {
			t.Errorf("%s: got %v and %v, want %v", c.node, got, failed, c.want)
		}
	}
}

func TestAnErrorFailsOnlyTheRowsThatReachIt(t *testing.T) {
	quotient := call(t, "/", Integer(6), n)
	got, failed := texts4(t, quotient)
	if got[0] != "6" || got[1] != "3" || len(failed) != 1 || failed[0].Row != 3 || failed[0].Text != "division by zero" {
		t.Errorf("got %v, %v", got, failed)
	}
	guarded := call(t, "CASE", call(t, "=", n, Integer(0)), Integer(-1), quotient)
	if got, failed := texts4(t, guarded); got != [4]string{"6", "3", "NULL", "-1"} || len(failed) > 0 {
		t.Errorf("behind CASE: got %v, %v", got, failed)
	}
}

func TestAFilterKeepsRowsThatAreTrue(t *testing.T) {
	b := rows()
	defer b.Release()
	p := NewProgram(b.Schema)
	i, err := p.Add(call(t, "AND", call(t, ">=", n, Integer(0)), call(t, "<", x, Literal(sqltype.Of(sqltype.Double), Constant{Real: 3}))))
	if err != nil {
		t.Fatal(err)
	}
	p.Load(b, 0)
	if got := p.Filter(i, make([]int32, 0, 4)); len(got) != 2 || got[0] != 0 || got[1] != 1 {
		t.Errorf("got %v", got)
	}
}

func numbers(rows int) *batch.Batch {
	b := batch.NewBuilder(schema.MustParse("price:float64,auction:int64,channel:utf8"))
	for i := range rows {
		b.Column(0).AppendFloat64(float64(i))
		b.Column(1).AppendInt64(int64(i))
		b.Column(2).AppendString([]string{"Google", "Facebook", "Baidu", "Apple"}[i&3])
		b.EndRow(0)
	}
	return b.Finish("", 0)
}

func benchmark(b *testing.B, node *Node, filter bool) {
	in := numbers(1024)
	defer in.Release()
	p := NewProgram(in.Schema)
	i, err := p.Add(node)
	if err != nil {
		b.Fatal(err)
	}
	sel := make([]int32, 0, 1024)
	b.ReportAllocs()
	spent := coretime.Start()
	for b.Loop() {
		p.Load(in, 0)
		if filter {
			p.Filter(i, sel)
		} else {
			p.Value(i)
		}
	}
	spent.Report(b, b.N*1024)
}

func BenchmarkKernels(b *testing.B) {
	price, auction, channel := Column("price", sqltype.Of(sqltype.Double)), Column("auction", sqltype.Of(sqltype.BigInt)), Column("channel", sqltype.String())
	rate := Literal(sqltype.Of(sqltype.Double), Constant{Real: 0.908})
	b.Run("price * 0.908", func(b *testing.B) { benchmark(b, call(b, "*", price, rate), false) })
	b.Run("auction < 500", func(b *testing.B) { benchmark(b, call(b, "<", auction, Integer(500)), true) })
	b.Run("channel = 'Apple'", func(b *testing.B) { benchmark(b, call(b, "=", channel, Text("Apple")), true) })
	five := call(b, "+", call(b, "*", call(b, "+", price, rate), price), call(b, "*", call(b, "-", price, rate), rate))
	b.Run("five operations", func(b *testing.B) { benchmark(b, five, false) })
	b.Run("five operations by hand", func(b *testing.B) {
		in := numbers(1024)
		defer in.Release()
		out := make([]float64, 1024)
		spent := coretime.Start()
		for b.Loop() {
			prices := in.Columns[0].Float64s()[:len(out)]
			for i, p := range prices {
				out[i] = (p+0.908)*p + (p-0.908)*0.908
			}
		}
		spent.Report(b, b.N*1024)
	})
}

func TestAnInvalidCallNamesItsFunction(t *testing.T) {
	if _, err := Call("FOO", "UTC"); err == nil || err.Error() != "unknown function FOO" {
		t.Errorf("got %v", err)
	}
	if _, err := Call("UPPER", "UTC"); err == nil || err.Error() != "UPPER requires 1 argument, got 0" {
		t.Errorf("got %v", err)
	}
}

// The SIMD kernels return the same results as scalar arithmetic, for any number of rows.
func TestSIMDKernelsMatchScalarArithmetic(t *testing.T) {
	for rows := range 70 {
		a, b := make([]float64, rows), make([]float64, rows)
		for i := range a {
			a[i], b[i] = float64(i)*1.7-9, 1/(float64(i)-31.5)
		}
		for _, op := range []byte("+-*") {
			got := make([]float64, rows)
			reals(op, got, a, b, nil)
			for i := range got {
				if want := map[byte]float64{'+': a[i] + b[i], '-': a[i] - b[i], '*': a[i] * b[i]}[op]; got[i] != want {
					t.Fatalf("%d rows: %v %c %v gives %v", rows, a[i], op, b[i], got[i])
				}
			}
		}
	}
}
