package scenario

import (
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var (
	boolean = model.Of(model.Boolean)
	integer = model.Of(model.Int)
	bigint  = model.Of(model.BigInt)
	double  = model.Of(model.Double)
	text    = model.Of(model.String)
	instant = model.Type{Kind: model.TimestampLTZ, Precision: 3}
	// wide strings are only passed on.
	wide = model.Type{Kind: model.String, Opaque: true}
)

func pick[T any](g *generator, items ...T) T { return items[g.IntN(len(items))] }

// oneIn returns true with a probability of 1/n.
func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// columnType returns any type with at most depth levels of nesting.
func (g *generator) columnType(depth int) model.Type {
	t := model.Of(pick(g, model.Kinds...))
	if g.oneIn(4) {
		t.Kind = pick(g, model.String, model.Int, model.Array, model.Decimal, model.Double)
	}
	if nested := t.Is(model.Array, model.Map, model.Multiset, model.Struct); nested && depth == 0 || t.Is(model.Variant) && depth < 2 {
		return integer
	}
	switch t.Kind {
	case model.Decimal:
		size := pick(g, [2]int{5, 2}, [2]int{10, 0}, [2]int{18, 4}, [2]int{20, 2}, [2]int{38, 10}, [2]int{38, 0})
		t.Precision, t.Scale = size[0], size[1]
	case model.Char, model.Varchar:
		t.Precision = 3
	case model.Time, model.Timestamp, model.TimestampLTZ:
		t.Precision = pick(g, 0, 3, 6)
	case model.Array:
		t.Fields = []model.Type{g.columnType(depth - 1)}
	case model.Multiset:
		t.Fields = []model.Type{text}
	case model.Map:
		t.Fields = []model.Type{text, g.columnType(depth - 1)}
	case model.Struct:
		t.Fields = []model.Type{g.columnType(depth - 1), g.columnType(depth - 1)}
	}
	return t
}

// value returns one of few values, so that rows match, of which many are at the edge of the type.
func (g *generator) value(t model.Type) model.Value {
	if g.oneIn(8) {
		return nil
	}
	return g.nonNull(t)
}

func (g *generator) nonNull(t model.Type) model.Value {
	if t.Opaque && t.Is(model.String) {
		return strings.Repeat(pick(g, "w", "é"), pick(g, 1, 300, map[bool]int{false: 1500, true: 5000}[g.focus == onLongValues]))
	}
	switch t.Kind {
	case model.Boolean:
		return g.oneIn(2)
	case model.TinyInt, model.SmallInt, model.Int, model.BigInt:
		if least := int64(-1) << (t.Bits() - 1); g.oneIn(8) {
			return pick(g, least, ^least, ^least-1)
		}
		return g.Int64N(7) - 2
	case model.Float, model.Double:
		return g.float(t)
	case model.Decimal:
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(t.Scale)), nil)
		greatest, _ := new(big.Int).SetString(strings.Repeat("9", t.Precision), 10)
		unscaled := pick(g, greatest, new(big.Int).Neg(greatest), scale, scale, big.NewInt(0), big.NewInt(1), big.NewInt(-150), big.NewInt(250))
		return new(big.Rat).SetFrac(unscaled, scale)
	case model.Char:
		return pick(g, "abc", "ABC", "a😀c")
	case model.Varchar:
		return pick(g, "", "a", "abc", "日本語")
	case model.String:
		if g.hasWideKeys() && g.oneIn(3) {
			return strings.Repeat("k", 4200) + pick(g, "", "a", "b")
		}
		return pick(g, "", "a", "a", "b", "a ", "A", "ab", "7", "-12", "é", "a😀", "it's \"q\"\\", "a,b\nc", "null")
	case model.Bytes:
		return pick[model.Binary](g, "", "\x00", "\x00\x00", "a", "\xff\xfe")
	case model.Date:
		return pick[int64](g, 0, -1, 11016, 19782, -719162, 2932896)
	case model.Time, model.Timestamp, model.TimestampLTZ:
		micros := pick[int64](g, 0, 1_000_000, 43_200_123_456, 86_399_999_999)
		if micros -= micros % int64(math.Pow10(6-t.Precision)); t.Kind != model.Time {
			micros += pick[int64](g, 0, 0, -1, 19782, -719162, 2932896) * 86_400_000_000
		}
		return micros
	case model.Variant:
		return pick(g, `1`, `{"a":[1,2]}`, `[true]`)
	}
	return g.nested(t)
}

// hasWideKeys reports whether any string can be a long key.
func (g *generator) hasWideKeys() bool {
	return g.focus == onLongValues && g.scale == 1
}

func (g *generator) float(t model.Type) float64 {
	values := []float64{0, math.Copysign(0, -1), math.Copysign(0, -1), 1, 1.5, -2.25, math.MaxFloat32, math.SmallestNonzeroFloat32}
	if t.Kind == model.Double {
		values = append(values, 0.1, -math.MaxFloat64)
	}
	if g.target == Worker { // JSON sinks write these as null, and DuckDB compares NaN differently
		values = append(values, math.NaN(), math.Inf(1), math.Inf(-1))
	}
	return pick(g, values...)
}

func (g *generator) nested(t model.Type) model.Value {
	switch t.Kind {
	case model.Struct:
		return g.row(t.Fields)
	case model.Array:
		return g.row(slices.Repeat(t.Fields, g.IntN(4)))
	}
	entries := model.Entries{}
	for _, i := range g.Perm(3)[:g.IntN(4)] {
		entry := model.Row{[]string{"a", "b", ""}[i], 1 + g.Int64N(3)}
		if t.Kind == model.Map {
			entry[1] = g.value(t.Fields[1])
		}
		entries = append(entries, entry)
	}
	return entries
}

func (g *generator) row(types []model.Type) model.Row {
	row := make(model.Row, len(types))
	for i, t := range types {
		row[i] = g.value(t)
	}
	return row
}
