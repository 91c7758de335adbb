package expr

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

type modelRow struct {
	s    string
	x, y int64
	null bool // of x
}

func generatedBatch(r *rand.Rand, in *schema.Schema) (*batch.Batch, []modelRow) {
	letters := []string{"/", "/", ".", "@", "A", "Z", "[", "a", "É", "¯"}
	builder, rows := batch.NewBuilder(in), make([]modelRow, 1+r.IntN(20))
	for i := range rows {
		row := &rows[i]
		for range r.IntN(25) {
			row.s += letters[r.IntN(len(letters)-2*(i&1))]
		}
		row.x, row.y, row.null = r.Int64N(1<<32+1<<28)-1<<27, 1+r.Int64N(5), r.IntN(30) == 0
		builder.Column(0).AppendString(row.s)
		if row.null {
			builder.Column(1).AppendNull()
		} else {
			builder.Column(1).AppendInt64(row.x)
		}
		builder.Column(2).AppendInt64(row.y)
		builder.EndRow(0)
	}
	b := builder.Finish("", 0)
	if r.IntN(3) == 0 {
		for i := range b.Select((len(rows) + 1) / 2) {
			b.Sel[i] = int32(2 * i)
		}
	}
	return b, rows
}

func TestKernelsMatchAModel(t *testing.T) {
	in, long := schema.MustParse("s:utf8,x:int64?,y:int64"), sqltype.Of(sqltype.BigInt)
	s, x, y := Column("s", sqltype.String()), Column("x", long.Null()), Column("y", long)
	choose := func(condition bool, a, b any) any { return []any{b, a}[truth(condition)] }
	both := call(t, "AND", call(t, ">", x, y), call(t, ">", y, Integer(1)))
	models := map[*Node]func(modelRow) any{
		call(t, "LOWER", s):                   func(r modelRow) any { return strings.ToLower(r.s) },
		call(t, "/", x, y):                    func(r modelRow) any { return choose(r.null, nil, r.x/r.y) },
		call(t, "MOD", x, y):                  func(r modelRow) any { return choose(r.null, nil, r.x%r.y) },
		both:                                  func(r modelRow) any { return choose(r.null && r.y > 1, nil, r.x > r.y && r.y > 1) },
		call(t, "CASE", both, Text("yes"), s): func(r modelRow) any { return choose(!r.null && r.x > r.y && r.y > 1, "yes", r.s) },
		call(t, "CASE", both, y, x):           func(r modelRow) any { return choose(r.null, nil, choose(r.x > r.y && r.y > 1, r.y, r.x)) },
	}
	text, err := Cast(x, sqltype.String(), "")
	if err != nil {
		t.Fatal(err)
	}
	models[text] = func(r modelRow) any { return choose(r.null, nil, fmt.Sprint(r.x)) }
	for n := -1; n < 5; n++ {
		models[call(t, "SPLIT_INDEX", s, Text("/"), Integer(int64(n)))] = func(r modelRow) any {
			if parts := strings.Split(r.s, "/"); r.s != "" && n >= 0 && n < len(parts) {
				return parts[n]
			}
			return nil
		}
	}
	for node, model := range models {
		r, p := rand.New(rand.NewPCG(1, 2)), NewProgram(in)
		result, _ := node.Type.Columns()
		if _, err := p.Add(node); err != nil {
			t.Fatal(err)
		}
		for range 200 {
			b, rows := generatedBatch(r, in)
			p.Load(b, 0)
			column := p.Value(0).Column(&result, b.Physical(), b.Sel, b)
			for i := range b.Len() {
				var got any
				switch row := b.Row(i); {
				case column.Null(row):
				case result.Kind.VarLen():
					got = column.StringAt(row)
				case result.Kind == schema.Bool:
					got = column.Bool(row)
				default:
					got = column.IntAt(row)
				}
				if row := rows[b.Row(i)]; got != model(row) {
					t.Fatalf("%s of %+v is %v, want %v", node.Name, row, got, model(row))
				}
			}
			b.Release()
		}
	}
}
