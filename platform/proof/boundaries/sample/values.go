package sample

import (
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// MicrosPerDay converts a DATE to a TIMESTAMP.
const MicrosPerDay = 86_400_000_000

// randomValues is the number of random values that Values adds to the edge values of a type.
const randomValues = 6

var (
	edgeStrings = []string{
		"", " ", "a", "A", "a ", " a", "a    ", "null", "NULL", `\N`, "a\x00b", `"`, `'`, `\`, `a,b;c|d:e.f`, "a\nb", "\r\n", "\t", "\x1a", "é", "e\u0301",
		"😀", "\ufeffa", "\u2028<&>", "\ufffd\uffff\U0010ffff", "{a}", `{"a": 1}`, "007", "1e3", "true", "=1+1", "2024-02-29", strings.Repeat("wé", 100),
	}
	edgeBytes = []string{"", "\x00", "a", "a\x00", "a ", "\xff\xfe", "\xc3", "\xed\xa0\x80", `\x41`, `'"\`, "\r\n", strings.Repeat("\xfb\xff", 100)}
	edgeTimes = []string{
		"0001-01-01 00:00:00", "0099-12-31 12:00:00.5", "1582-10-10 00:00:00", "1677-09-21 00:12:43.145224", "1900-02-28 23:59:59",
		"1969-12-31 23:59:59.999999", "1970-01-01 00:00:00", "1970-01-01 00:00:00.000001", "2000-02-29 12:00:00.1", "2021-01-03 00:00:00.001",
		"2024-03-31 02:30:00", "2024-12-30 13:14:15.123456", "2038-01-19 03:14:08", "2262-04-11 23:47:16.854776", "9999-12-31 23:59:59.999999",
	}
	edgeFloats = []float64{
		0, math.Copysign(0, -1), 1, -1, 0.1, 0.5, -2.5, 1.14, 1e-7, 1e7, 1e15, 1e21, 1e23, 1 << 24, 1<<24 + 2, 1<<53 - 1, 1 << 63, -1 << 63,
		math.MaxFloat32, math.SmallestNonzeroFloat32, -math.MaxFloat64, math.SmallestNonzeroFloat64, math.NaN(), math.Inf(1), math.Inf(-1),
	}
)

// Values returns distinct values of a type: its edge values and some random ones. If the type is nested, each edge value of
// its last part occurs in one of them.
func (g Generator) Values(t model.Type, nullable bool) []model.Value {
	var values []model.Value
	if nullable {
		values = append(values, nil)
	}
	if IsNested(t) {
		values = append(values, g.nested(t, nullable)...)
	} else {
		values = append(values, edges(t)...)
		for range randomValues {
			values = append(values, g.Random(t))
		}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(values, func(v model.Value) bool {
		text := model.Text(v)
		repeated := seen[text]
		seen[text] = true
		return repeated
	})
}

func (g Generator) nested(t model.Type, nullable bool) (values []model.Value) {
	first := g.Values(t.Fields[0], nullable && t.Is(model.Array, model.Struct))
	switch t.Kind {
	case model.Array:
		values = append(values, model.Row{})
		for _, item := range first {
			values = append(values, model.Row{item, Pick(g, first...), item}[:1+g.IntN(3)])
		}
	case model.Struct:
		for _, item := range g.Values(t.Fields[1], nullable) {
			values = append(values, model.Row{Pick(g, first...), item})
		}
	default:
		values = append(values, model.Entries{})
		items := []model.Value{int64(1), int64(2), int64(math.MaxInt32)}
		if t.Kind == model.Map {
			items = g.Values(t.Fields[1], nullable)
		}
		for i := range max(len(first), len(items)) {
			entries := model.Entries{{first[i%len(first)], items[i%len(items)]}, {first[(i+1)%len(first)], Pick(g, items...)}}
			values = append(values, entries[:1+g.IntN(2)])
		}
	}
	return values
}

func edges(t model.Type) []model.Value {
	switch t.Kind {
	case model.Boolean:
		return []model.Value{false, true}
	case model.Float, model.Double:
		return convert(edgeFloats, func(f float64) model.Value { return float(t, f) })
	case model.Decimal:
		greatest := new(big.Int).Sub(pow10(t.Precision), big.NewInt(1))
		unscaled := []*big.Int{greatest, new(big.Int).Neg(greatest), pow10(t.Precision - 1), pow10(t.Scale), new(big.Int).Lsh(big.NewInt(1), 63), new(big.Int).Lsh(big.NewInt(-1), 64)}
		for _, n := range []int64{0, 1, -1, 5, 127, 128, -128, -129, 250, 1 << 31} {
			unscaled = append(unscaled, big.NewInt(n))
		}
		return convert(unscaled, func(n *big.Int) model.Value { return decimal(t, n) })
	case model.Char, model.Varchar:
		return []model.Value{"abc", "a😀c", "日本語", " a "}
	case model.Variant:
		return []model.Value{`1`, `"a"`, `null`, `{"a":[1,2.5]}`}
	case model.String:
		return convert(edgeStrings, func(s string) model.Value { return s })
	case model.Bytes:
		return convert(edgeBytes, func(s string) model.Value { return model.Binary(s) })
	case model.Date, model.Time, model.Timestamp, model.TimestampLTZ:
		return convert(edgeTimes, func(s string) model.Value {
			at, _ := time.Parse(time.DateTime, s)
			return temporal(t, at.UnixMicro())
		})
	}
	least := int64(-1) << (t.Bits() - 1)
	return convert([]int64{least, least + 1, ^least, 0, 1, -1, 63, 64, -65, 128, 256, 1 << 31, 1 << 32, 1<<53 + 1, 1 << 62}, func(n int64) model.Value { return integer(t, n) })
}

// Random returns a value of a scalar type. Small and large magnitudes are equally likely.
func (g Generator) Random(t model.Type) model.Value {
	switch t.Kind {
	case model.Boolean, model.Char, model.Varchar, model.Variant:
		return Pick(g, edges(t)...)
	case model.Float, model.Double:
		anyBits := map[model.Kind]float64{model.Float: float64(math.Float32frombits(g.Uint32())), model.Double: math.Float64frombits(g.Uint64())}[t.Kind]
		// Printers disagree about powers of two, and about values that lie halfway between two short texts.
		fewBits := math.Ldexp(float64(Pick(g, 1, 1, 3, 1+g.IntN(1000))), Pick(g, g.IntN(48)-24, g.IntN(200)-100))
		return float(t, Pick(g, anyBits, fewBits, fewBits, float64(g.IntN(200_000)-100_000)/100, g.NormFloat64(), float64(g.Int64()>>g.IntN(64))))
	case model.Decimal:
		n := new(big.Int).Mul(big.NewInt(g.Int64()), big.NewInt(int64(g.Uint64())))
		return decimal(t, n.Rem(n, pow10(1+g.IntN(t.Precision))))
	case model.String:
		return Pick(g, edgeStrings...) + string(rune(Pick(g, 1+g.IntN(0x7f), 0x80+g.IntN(0xd000), 0x10000+g.IntN(0x1000)))) + Pick(g, edgeStrings...)
	case model.Bytes:
		b := make([]byte, g.IntN(20))
		for i := range b {
			b[i] = byte(g.Uint32())
		}
		return model.Binary(b)
	case model.Date, model.Time, model.Timestamp, model.TimestampLTZ:
		return temporal(t, Pick(g, g.Int64N(25_000*MicrosPerDay), g.Int64N(3_600_000*MicrosPerDay)-719_000*MicrosPerDay))
	}
	return integer(t, int64(g.Uint64())>>(63-g.IntN(t.Bits())))
}

func convert[T any](items []T, to func(T) model.Value) []model.Value {
	values := make([]model.Value, len(items))
	for i, item := range items {
		values[i] = to(item)
	}
	return values
}

func pow10(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

func integer(t model.Type, n int64) int64 { return n << (64 - t.Bits()) >> (64 - t.Bits()) }

func float(t model.Type, f float64) float64 {
	if t.Kind == model.Float {
		return float64(float32(f))
	}
	return f
}

func decimal(t model.Type, unscaled *big.Int) *big.Rat {
	return new(big.Rat).SetFrac(new(big.Int).Rem(unscaled, pow10(t.Precision)), pow10(t.Scale))
}

// Unscaled returns the digits of a decimal as an integer.
func Unscaled(t model.Type, r *big.Rat) *big.Int {
	return new(big.Int).Quo(new(big.Int).Mul(r.Num(), pow10(t.Scale)), r.Denom())
}

// Overflows reports whether a decimal has too many integer digits for a type.
func Overflows(t model.Type, r *big.Rat) bool { return Unscaled(t, r).CmpAbs(pow10(t.Precision)) >= 0 }

func temporal(t model.Type, micros int64) int64 {
	remainder := func(unit int64) int64 { return (micros%unit + unit) % unit }
	switch t.Kind {
	case model.Date:
		return (micros - remainder(MicrosPerDay)) / MicrosPerDay
	case model.Time:
		micros = remainder(MicrosPerDay)
	}
	return micros - remainder(pow10(6-t.Precision).Int64())
}
