package sqlvalue_test

import (
	"math"
	"math/big"
	"strconv"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// converted returns the number of a type that a checked cast must return, or nil if it must fail. It uses math/big.
func converted(r *big.Rat, to model.Type) model.Value {
	switch {
	case to.Is(model.Float):
		f, _ := r.Float32()
		return float64(f)
	case to.Is(model.Double):
		f, _ := r.Float64()
		return f
	case to.Is(model.Decimal):
		rounded, _ := new(big.Rat).SetString(r.FloatString(to.Scale)) // rounds ties away from zero
		limit, _ := new(big.Rat).SetString("1e" + strconv.Itoa(to.Precision-to.Scale))
		if new(big.Rat).Abs(rounded).Cmp(limit) < 0 {
			return rounded
		}
		return nil
	}
	whole := new(big.Int).Quo(r.Num(), r.Denom())
	if least := int64(-1) << (to.Bits() - 1); whole.IsInt64() && whole.Int64() >= least && whole.Int64() <= ^least {
		return whole.Int64()
	}
	return nil
}

// exactly returns the value of a number. A floating-point number that becomes a decimal has the value of its shortest text.
func exactly(v model.Value, to model.Type) *big.Rat {
	switch v := v.(type) {
	case int64:
		return new(big.Rat).SetInt64(v)
	case float64:
		if to.Is(model.Decimal) {
			r, _ := new(big.Rat).SetString(strconv.FormatFloat(v, 'g', -1, 64))
			return r
		}
		return new(big.Rat).SetFloat64(v)
	case string:
		r, _ := new(big.Rat).SetString(v)
		return r
	}
	r, _ := v.(*big.Rat)
	return r
}

func TestNumbersAreConvertedAsDefinedOrRejected(t *testing.T) {
	g := sample.New(testseed.Next(t))
	kinds := []model.Kind{model.TinyInt, model.SmallInt, model.Int, model.BigInt, model.Float, model.Double, model.Decimal, model.Decimal, model.Decimal}
	texts := &column{typ: sqltype.String().Null(), shape: model.Of(model.String), models: []model.Value{
		"0.55555555555555555555555555555555555555555", "-0.99999999999999999999999999999999999999995", "1e-2000", "1e-50",
		"55555555555555555555555555555555555555555e-41", "10000000000000000000000000000000000000055e-3", "16777217.0000000001",
	}}
	for _, target := range kinds {
		for _, source := range kinds {
			from := newColumn(g, g.Type(source))
			if source == model.BigInt { // the nearest DOUBLE is halfway between two FLOATs
				from.models = append(from.models, int64(1<<60+1<<36+1))
			}
			checkCast(t, from, g.Type(target))
		}
	}
	for _, to := range []model.Type{model.Of(model.Float), model.Of(model.Double), {Kind: model.Decimal, Precision: 38, Scale: 38}, {Kind: model.Decimal, Precision: 38}, g.Type(model.Decimal)} {
		checkCast(t, texts, to)
	}
}

func checkCast(t *testing.T, from *column, to model.Type) {
	t.Helper()
	cast := must(latest.Assign(expr.Column("a", from.typ), sqlType(to), true))
	results := evaluate(cast, from.batch(t))
	for i, v := range from.models {
		var want model.Value
		r := exactly(v, to)
		switch {
		case r != nil && from.shape.Is(model.Decimal) && to.Is(model.Float): // through DOUBLE, as in Flink
			want = converted(exactly(converted(r, model.Of(model.Double)), to), to)
		case r != nil:
			want = converted(r, to)
		case to.Is(model.Float, model.Double): // NULL, NaN or an infinity
			want = v
		}
		if got := sample.ValueAt(results, i); model.Key(got) != model.Key(want) {
			t.Errorf("CAST(%s AS %s) from %s is %s, want %s", model.Text(v), to, from.shape, model.Text(got), model.Text(want))
		}
		if r == nil || !from.shape.Is(model.Decimal) || !to.Is(model.Decimal) {
			continue
		}
		got, problem := sqlvalue.Rescale(from.values[i].Wide, from.shape.Scale, to.Precision, to.Scale)
		if exact := model.Key(want) == model.Key(r); exact != (problem == "") || exact && got != valueOf(to, r).Wide {
			t.Errorf("Rescale of %s to %s is %v with the problem %q", r, to, got, problem)
		}
	}
}

func TestTimesAreRoundedDown(t *testing.T) {
	g := sample.New(testseed.Next(t))
	for _, v := range append(g.Values(model.Type{Kind: model.Timestamp, Precision: 6}, false), int64(math.MaxInt64)) {
		micros := v.(int64)
		for precision, unit := range []int64{1e6, 1e5, 1e4, 1e3, 100, 10, 1, 1, 1, 1} {
			quotient, rest := new(big.Int).DivMod(big.NewInt(micros), big.NewInt(unit), new(big.Int))
			if sqlvalue.FloorDiv(micros, unit) != quotient.Int64() || sqlvalue.FloorMod(micros, unit) != rest.Int64() || sqlvalue.FloorTime(micros, precision) != micros-rest.Int64() {
				t.Errorf("%d is not rounded down to a multiple of %d", micros, unit)
			}
			want := new(big.Int).Mul(big.NewInt(micros), big.NewInt(unit))
			if got, fits := sqlvalue.Micros(micros, unit); fits != want.IsInt64() || fits && got != want.Int64() {
				t.Errorf("Micros(%d, %d) is %d, %t", micros, unit, got, fits)
			}
		}
	}
}

// Keys are stored, so their text must not change.
func TestTheKeyOfANestedValueIsStable(t *testing.T) {
	typ := sqlType(model.Type{Kind: model.Struct, Fields: []model.Type{
		{Kind: model.Map, Fields: []model.Type{model.Of(model.String), model.Of(model.Double)}},
		{Kind: model.Decimal, Precision: 4, Scale: 2}, {Kind: model.Timestamp}, model.Of(model.Bytes), model.Of(model.Variant),
	}})
	v := sqlvalue.Value{Parts: []sqlvalue.Value{
		{Parts: []sqlvalue.Value{{Text: `b"\`}, {Real: math.Copysign(0, -1)}, {Text: "a"}, {Real: 1e21}}},
		{Wide: int128.Of(-150)}, {Int: 7}, {Text: "\xff"}, {Null: true},
	}}
	if got, want := string(sqlvalue.AppendKey(nil, &typ, &v)), `[["a",1e+21,"b\"\\",0],-1.50,7,"/w==",null]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
