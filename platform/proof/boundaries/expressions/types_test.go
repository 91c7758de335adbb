package expressions

import (
	"math/big"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Operators store a NULL in a NOT NULL column as zero, so an expression that can return NULL must declare it.
func TestNotNullResultsAreNeverNull(t *testing.T) {
	for i := 0; i < *seeds && !t.Failed(); i++ {
		g := sample.New(testseed.Next(t))
		tb := newTable(g, 50, containsNUL)
		tb.notNull = true
		for column, c := range tb.columns {
			values := slices.DeleteFunc(c.values, func(v model.Value) bool {
				return sample.AnyValue(c.typ, v, func(_ model.Type, v model.Value) bool { return v == nil })
			})
			for _, row := range tb.rows {
				row[column] = sample.Pick(g, values...)
			}
		}
		for _, e := range readExpressions(t) {
			constants := slices.Clone(sample.Pick(g, tb.rows...)) // the type can depend on constant arguments
			for column := range constants {
				if !g.OneIn(3) {
					constants[column] = nil
				}
			}
			n, err := scope{table: tb, constants: constants}.bind(e.sql)
			if err != nil || n.Type.Nullable { // a constant can be invalid
				continue
			}
			values, err := tb.evaluate(n, tb.rows)
			if err != nil {
				t.Fatalf("%s: %v", e.sql, err)
			}
			if row := slices.Index(values, nil); row >= 0 {
				t.Errorf("%s has the type %s, but is NULL for%s", n, n.Type, tb.describe(e.sql, tb.rows[row]))
			}
		}
	}
}

// numberType returns a numeric type, or an array of one.
func numberType(g sample.Generator, nested bool) model.Type {
	t := g.Type(sample.Pick(g, model.TinyInt, model.SmallInt, model.Int, model.BigInt, model.Decimal, model.Decimal, model.Float, model.Double))
	if nested {
		return model.Type{Kind: model.Array, Fields: []model.Type{t}}
	}
	return t
}

// sameNumbers reports whether a conversion has kept a value. As in Flink, an exact number can become the nearest
// floating-point number.
func sameNumbers(sent, got model.Value) bool {
	if items, ok := sent.(model.Row); ok {
		received, ok := got.(model.Row)
		return ok && slices.EqualFunc(items, received, sameNumbers)
	}
	_, wasFloat := sent.(float64)
	if _, isFloat := got.(float64); isFloat && !wasFloat {
		return sent != nil
	}
	exact := func(v model.Value) model.Value {
		if n, ok := v.(int64); ok {
			return big.NewRat(n, 1)
		}
		return v
	}
	return model.Text(exact(sent)) == model.Text(exact(got))
}

func TestUDFArgumentsArriveExactlyOrAreRejected(t *testing.T) {
	g, arrived := sample.New(testseed.Next(t)), 0
	for i := 0; i < 100**seeds && !t.Failed(); i++ {
		nested := g.OneIn(4)
		from, to := numberType(g, nested), numberType(g, nested)
		parameter, err := sqltype.FromColumn(sample.ColumnType(to, true))
		if err != nil {
			t.Fatal(err)
		}
		tb := &table{columns: []column{{name: "v", typ: from}}}
		for _, v := range g.Values(from, true) {
			tb.rows = append(tb.rows, model.Row{v})
		}
		udf := &scalar.Function{Title: "udf", Name: "module#udf", Takes: []sqltype.Type{parameter}, Gives: parameter}
		call, err := scope{table: tb, functions: func(string) *scalar.Function { return udf }}.bind("udf(v)")
		if err != nil {
			continue
		}
		values, err := tb.evaluate(call.Args[0], tb.rows)
		if err != nil {
			t.Fatal(err)
		}
		for row, got := range values {
			if _, rejected := got.(error); rejected {
				continue
			}
			if arrived++; !sameNumbers(tb.rows[row][0], got) {
				t.Fatalf("the %s %s is passed as the %s %s", from, model.Text(tb.rows[row][0]), to, model.Text(got))
			}
		}
	}
	if arrived == 0 {
		t.Error("no value has arrived")
	}
}
