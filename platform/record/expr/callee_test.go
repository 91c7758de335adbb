package expr

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// halver halves even numbers, returns NULL for 9, and fails for other odd numbers. It records its arguments.
type halver struct {
	takes *schema.Schema
	asked []int64
}

func (h *halver) Takes() *schema.Schema { return h.takes }

func (h *halver) Call(columns []frame.Column, n int, rows []int32, answers *Answers) error {
	if rows == nil {
		for i := range int32(n) {
			rows = append(rows, i)
		}
	}
	var values []int64
	for _, row := range rows {
		v := columns[0].Int64s()[row]
		h.asked = append(h.asked, v)
		values = append(values, v/2)
		switch {
		case v == 9:
			answers.Null(row)
		case v%2 != 0:
			answers.Fail(row, fmt.Sprintf("%d is odd", v))
		}
	}
	t := schema.Of(schema.Int64)
	column := frame.Fixed(&t, values, nil)
	answers.Set(&column, 0, rows)
	return nil
}

func someNumbers(t *testing.T, values ...any) *batch.Batch {
	t.Helper()
	b := batch.NewBuilder(schema.MustParse("n:int64?"))
	for _, v := range values {
		if v == nil {
			b.Column(0).AppendNull()
		} else {
			b.Column(0).AppendInt64(int64(v.(int)))
		}
		b.EndRow(0)
	}
	return b.Finish("", 0)
}

func halfOf(t *testing.T, arg *Node) *Node {
	t.Helper()
	n, err := Invoke("m#half", false, sqltype.Of(sqltype.BigInt), []sqltype.Type{sqltype.Of(sqltype.BigInt)}, "UTC", arg)
	return must(t, n, err)
}

func TestAUDFIsCalledOncePerRowThatRequiresIt(t *testing.T) {
	n := Column("n", sqltype.Of(sqltype.BigInt).Null())
	big := call(t, ">", n, Integer(4))
	half := call(t, ">", halfOf(t, n), Integer(3))
	where := call(t, "AND", big, half)
	guarded := call(t, "CASE", big, halfOf(t, n), Integer(-1))

	p := NewProgram(schema.MustParse("n:int64?"))
	h := &halver{takes: schema.MustParse("n:int64")}
	p.Callees = func(*Node) (Callee, error) { return h, nil }
	var at []int
	for _, e := range []*Node{where, guarded, halfOf(t, n)} {
		i, err := p.Add(e)
		if err != nil {
			t.Fatal(err)
		}
		at = append(at, i)
	}
	b := someNumbers(t, 1, 2, 6, 7, 8, 9, nil, 10)
	defer b.Release()
	for range 2 { // the next batch must not reuse results
		h.asked = nil
		p.Load(b, 0)
		if got := p.Filter(at[0], make([]int32, 0, 8)); !slices.Equal(got, []int32{4, 7}) {
			t.Errorf("rows %v pass the condition", got)
		}
		if !slices.Equal(h.asked, []int64{6, 7, 8, 9, 10}) {
			t.Errorf("behind AND it is asked for %v", h.asked)
		}
		v := p.Value(at[1])
		if got := fmt.Sprint(v.Ints[:3], v.Ints[4], v.Null(5), v.Null(6)); got != "[-1 -1 3] 4 true false" {
			t.Errorf("CASE gives %s", got)
		}
		if got := fmt.Sprint(p.Failed()); got != "[{3 7 is odd}]" {
			t.Errorf("failed: %s", got)
		}
		if len(h.asked) != 5 {
			t.Errorf("it is asked for %v, once more than it has to", h.asked)
		}
		all := p.Value(at[2])
		if !slices.Equal(h.asked, []int64{6, 7, 8, 9, 10, 1, 2}) || !all.Null(6) || all.Ints[1] != 1 || all.Ints[7] != 5 {
			t.Errorf("for all rows it is asked for %v and gives %v", h.asked, all)
		}
		if got := len(p.Failed()); got != 2 {
			t.Errorf("%d rows failed", got)
		}
	}
}

func TestAUDFReceivesComputedArguments(t *testing.T) {
	n := Column("n", sqltype.Of(sqltype.BigInt).Null())
	twice := call(t, "*", n, Integer(2))
	q := call(t, "/", Integer(100), n)
	p := NewProgram(schema.MustParse("n:int64?"))
	h := &halver{takes: schema.MustParse("n:int64")}
	p.Callees = func(*Node) (Callee, error) { return h, nil }
	whole, err := p.Add(halfOf(t, halfOf(t, twice)))
	if err != nil {
		t.Fatal(err)
	}
	share, err := p.Add(halfOf(t, q))
	if err != nil {
		t.Fatal(err)
	}
	b := someNumbers(t, 4, 0, nil, 10)
	defer b.Release()
	p.Load(b, 0)
	if v := p.Value(whole); v.Ints[0] != 2 || v.Ints[1] != 0 || !v.Null(2) || v.Ints[3] != 5 {
		t.Errorf("half of half of twice is %v", v)
	}
	h.asked = nil
	if v := p.Value(share); v.Ints[3] != 5 || !v.Null(2) {
		t.Errorf("the share is %v", v)
	}
	if got := fmt.Sprint(p.Failed()); got != "[{1 division by zero} {0 25 is odd}]" || !slices.Equal(h.asked, []int64{25, 10}) {
		t.Errorf("failed: %s; asked for %v", got, h.asked)
	}
}

func TestAUDFIsRejectedWithoutModules(t *testing.T) {
	_, err := NewProgram(schema.MustParse("n:int64?")).Add(halfOf(t, Column("n", sqltype.Of(sqltype.BigInt).Null())))
	if err == nil || err.Error() != "function m#half cannot be called here; call it in a subquery" {
		t.Error(err)
	}
}

// adder returns the sum of an array.
type adder struct{ takes *schema.Schema }

func (a adder) Takes() *schema.Schema { return a.takes }

func (a adder) Call(columns []frame.Column, n int, rows []int32, answers *Answers) error {
	t := schema.Of(schema.Int64)
	for i := range int32(n) {
		if rows != nil && !slices.Contains(rows, i) {
			continue
		}
		sum := []int64{0}
		from, to := columns[0].Span(int(i))
		for _, v := range columns[0].Children[0].Int64s()[from:to] {
			sum[0] += v
		}
		value := frame.Fixed(&t, sum, nil)
		answers.Set(&value, int(i), nil)
	}
	return nil
}

func TestAUDFReceivesArraysWithoutNulls(t *testing.T) {
	n, bigint := Column("n", sqltype.Of(sqltype.BigInt).Null()), sqltype.Of(sqltype.BigInt).Null()
	list := sqltype.Type{Kind: sqltype.Array, Elem: &bigint}
	sum := func(array *Node) *Node {
		node, err := Invoke("m#sum", false, bigint, []sqltype.Type{list}, "UTC", array)
		return must(t, node, err)
	}
	pair := call(t, "ARRAY", n, Integer(5_000_000_000))
	p := NewProgram(schema.MustParse("n:int64?"))
	p.Callees = func(*Node) (Callee, error) { return adder{schema.MustParse("a:list<int64>")}, nil }
	whole, err := p.Add(sum(pair))
	if err != nil {
		t.Fatal(err)
	}
	some, err := p.Add(sum(call(t, "PRESENT", pair)))
	if err != nil {
		t.Fatal(err)
	}
	none, err := p.Add(sum(call(t, "PRESENT", call(t, "ARRAY", n))))
	if err != nil {
		t.Fatal(err)
	}
	b := someNumbers(t, 4, nil, 10)
	defer b.Release()
	p.Load(b, 0)
	if v := p.Value(some); !slices.Equal(v.Ints[:3], []int64{5_000_000_004, 5_000_000_000, 5_000_000_010}) || v.Null(1) {
		t.Errorf("without what is NULL: %v", v)
	}
	if v := p.Value(none); v.Ints[0] != 4 || !v.Null(1) || v.Ints[2] != 10 {
		t.Errorf("of nothing: %v", v)
	}
	if v := p.Value(whole); v.Ints[0] != 5_000_000_004 || fmt.Sprint(p.Failed()) != "[{1 an element of argument 1 is NULL, which the function does not accept}]" {
		t.Errorf("%v, failed: %v", v, p.Failed())
	}
}
