package expressions

import (
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/sqltype"
)

type column struct {
	name   string
	typ    model.Type
	values []model.Value
}

// table has the columns that the expressions refer to.
type table struct {
	columns []column
	rows    []model.Row
	notNull bool // the columns and their elements are declared NOT NULL
}

// textColumns are strings in a particular syntax, separated by ¦.
var textColumns = [][2]string{
	{"w", `¦a¦b¦ab¦aa¦aba¦abab a¦ Ab-cD ¦a,b,,c¦,¦a%b¦a_b¦a.b¦12¦a1b22¦é¦aéb¦😀¦a😀b¦a` + "\n" + `b`},
	{"lk", `¦%¦_¦a%¦%a¦%b%¦a_b¦%a%b%¦_%_¦%😀_¦a!%b¦a!_%¦a.b¦%é%¦__`},
	{"re", `a¦^a¦b$¦[0-9]+¦(a)(b)¦a[^,]b¦[^a-z]¦(ab)+¦a{2}¦,¦é|😀¦\d\d¦(b)`},
	{"digits", `0¦-0¦7¦+7¦ 42 ¦007¦-128¦128¦2147483647¦2147483648¦-9223372036854775808¦1.5¦-2.5¦.5¦5.¦0.005¦-0.0¦1e3¦1E-3¦1e400¦NaN¦-Infinity¦abc¦¦-¦true¦F¦yes`},
	{"doc", `{}¦[]¦1¦"a"¦null¦{"a":1}¦{"a":null}¦{"a":"x\"é\u00e9\n"}¦{"a":[1,"b",{"c":true}]}¦{"a":{"b":-1.5}}¦[{"a":2}]¦ { "a" : false } ¦{"a":¦{a:1}`},
	{"tz", `UTC¦Europe/Oslo¦America/New_York¦Asia/Kathmandu¦Australia/Lord_Howe`},
}

// newTable returns random rows without the excluded values. Columns whose names differ by the suffix 2 are often equal.
func newTable(g sample.Generator, rows int, excluded func(model.Type, model.Value) bool) *table {
	tb := &table{}
	add := func(name string, t model.Type, values ...model.Value) {
		if values == nil {
			values = append(g.Values(t, false), g.Values(t, false)...)
		}
		values = slices.DeleteFunc(values, func(v model.Value) bool { return excluded(t, v) })
		tb.columns = append(tb.columns, column{name, t, values})
	}
	for _, suffix := range []string{"", "2"} {
		for _, c := range []column{
			{name: "p", typ: model.Of(model.Boolean)}, {name: "i", typ: model.Of(model.Int)}, {name: "b", typ: model.Of(model.BigInt)},
			{name: "f", typ: model.Of(model.Float)}, {name: "d", typ: model.Of(model.Double)}, {name: "s", typ: model.Of(model.String)},
			{name: "x", typ: model.Of(model.Bytes)}, {name: "dt", typ: model.Of(model.Date)}, {name: "ts", typ: model.Type{Kind: model.Timestamp, Precision: 6}},
			{name: "m", typ: model.Type{Kind: model.Decimal, Precision: 9 + g.IntN(10), Scale: g.IntN(7)}},
			{name: "wide", typ: model.Type{Kind: model.Decimal, Precision: 19 + g.IntN(20), Scale: g.IntN(19)}},
		} {
			add(c.name+suffix, c.typ)
		}
		add("n"+suffix, model.Of(model.Int), int64(-7), int64(-2), int64(-1), int64(0), int64(1), int64(1), int64(2), int64(2), int64(3), int64(4), int64(13), int64(100))
		add("a"+suffix, model.Type{Kind: model.Array, Fields: []model.Type{model.Of(model.Int)}}, smallArrays(g)...)
	}
	for _, c := range append(textColumns, [2]string{"w2", `¦a¦a¦b¦ab¦aa¦,¦ ¦é¦😀¦.¦ba`}) {
		var values []model.Value
		for text := range strings.SplitSeq(c[1], "¦") {
			values = append(values, text)
		}
		add(c[0], model.Of(model.String), values...)
	}
	for range rows {
		tb.rows = append(tb.rows, tb.newRow(g))
	}
	return tb
}

func smallArrays(g sample.Generator) (arrays []model.Value) {
	for length := range 30 {
		array := model.Row{}
		for range length % 5 {
			array = append(array, sample.Pick[model.Value](g, nil, int64(-1), int64(1), int64(1), int64(2), int64(2), int64(3), int64(math.MaxInt32)))
		}
		arrays = append(arrays, array)
	}
	return arrays
}

func (tb *table) newRow(g sample.Generator) (row model.Row) {
	for _, c := range tb.columns {
		v := sample.Pick(g, c.values...)
		if first := tb.index(strings.TrimSuffix(c.name, "2")); first < len(row) && tb.columns[first].typ.Equal(c.typ) && g.OneIn(6) {
			v = row[first]
		} else if g.OneIn(15) {
			v = nil
		}
		row = append(row, v)
	}
	return row
}

func (tb *table) index(name string) int {
	return slices.IndexFunc(tb.columns, func(c column) bool { return c.name == name })
}

// containsNUL reports whether PostgreSQL cannot store a string.
func containsNUL(_ model.Type, v model.Value) bool {
	s, _ := v.(string)
	return strings.Contains(s, "\x00")
}

// modelType returns the type of a scalar or of an array of scalars.
func modelType(t sqltype.Type) model.Type {
	column, err := t.Columns()
	if err != nil {
		panic(err)
	}
	return sample.TypeOf(&column)
}

// approximately reports whether two floating-point numbers differ only in their last digits.
func approximately(a, b model.Value) bool {
	x, isFloat := a.(float64)
	y, bothFloats := b.(float64)
	return isFloat && bothFloats && math.Abs(x-y) <= 1e-14*math.Min(math.Abs(x), math.Abs(y))+math.SmallestNonzeroFloat64
}

// fit rounds a decimal half away from zero to the scale of its type. An overflow is NULL.
func fit(t model.Type, v model.Value) model.Value {
	r, ok := v.(*big.Rat)
	if !ok {
		return v
	}
	if r, _ = new(big.Rat).SetString(r.FloatString(t.Scale)); sample.Overflows(t, r) {
		return nil
	}
	return r
}
