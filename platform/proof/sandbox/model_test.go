package sandbox

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// numberType describes a WebAssembly type and computes its instructions natively. Values are bit patterns.
type numberType struct {
	name        string
	id          byte
	load, store byte
	shiftLeft   byte // 0 for floats
	constant    func(v uint64) code
	values      []uint64 // inputs; the first three are 0, 1 and 2
	minusOne    uint64
	operations  []operation
	comparisons []comparison
}

type operation struct {
	name  string
	code  code
	unary bool
	apply func(x, y uint64) (result uint64, traps bool)
}

type comparison struct {
	name  string
	op    byte
	unary bool
	holds func(x, y uint64) bool
}

var numberTypes = []numberType{
	integerType[int32, uint32]("i32", 0, opI32Eqz, 0x67),
	integerType[int64, uint64]("i64", 1, 0x50, 0x79),
	floatType("f32", 2, 0x5b, 0x8b,
		func(v uint64) float32 { return math.Float32frombits(uint32(v)) }, func(f float32) uint64 { return uint64(math.Float32bits(f)) }),
	floatType("f64", 3, 0x61, 0x99, math.Float64frombits, math.Float64bits),
}

// integerType takes the type's position in the order i32, i64, f32, f64, and the opcodes of its eqz and clz instructions.
func integerType[S int32 | int64, U uint32 | uint64](name string, position, eqz, clz byte) numberType {
	width := U(32) << position
	least := U(1) << (width - 1)
	t := numberType{
		name: name, id: typeI32 - position, load: 0x28 + position, store: 0x36 + position, shiftLeft: clz + 13,
		constant: func(v uint64) code { return join(code{opI32Const + position}, signed(int64(S(v)))) },
		minusOne: uint64(^U(0)),
	}
	for _, v := range []U{0, 1, 2, 6, width, 0x80008080, least - 1, least, ^U(6), ^U(0)} {
		t.values = append(t.values, uint64(v))
	}
	unary := func(name string, f func(x U) U, op ...byte) {
		t.operations = append(t.operations, operation{name, op, true, func(x, _ uint64) (uint64, bool) { return uint64(f(U(x))), false }})
	}
	partial := func(name string, op byte, traps func(x, y U) bool, f func(x, y U) U) {
		t.operations = append(t.operations, operation{name, code{op}, false, func(x, y uint64) (uint64, bool) {
			if traps != nil && traps(U(x), U(y)) {
				return 0, true
			}
			return uint64(f(U(x), U(y))), false
		}})
	}
	total := func(name string, op byte, f func(x, y U) U) { partial(name, op, nil, f) }
	byZero := func(_, y U) bool { return y == 0 }
	unary("clz", func(x U) U { return width - U(bits.Len64(uint64(x))) }, clz)
	unary("ctz", func(x U) U { return min(width, U(bits.TrailingZeros64(uint64(x)))) }, clz+1)
	unary("popcnt", func(x U) U { return U(bits.OnesCount64(uint64(x))) }, clz+2)
	unary("extend8_s", func(x U) U { return U(int8(x)) }, 0xc0+2*position)
	unary("extend16_s", func(x U) U { return U(int16(x)) }, 0xc1+2*position)
	if width == 64 {
		unary("extend32_s", func(x U) U { return U(int32(x)) }, 0xc4)
		unary("wrap and extend_s", func(x U) U { return U(int32(x)) }, 0xa7, 0xac)
		unary("wrap and extend_u", func(x U) U { return U(uint32(x)) }, 0xa7, 0xad)
	}
	total("add", clz+3, func(x, y U) U { return x + y })
	total("sub", clz+4, func(x, y U) U { return x - y })
	total("mul", clz+5, func(x, y U) U { return x * y })
	partial("div_s", clz+6, func(x, y U) bool { return y == 0 || x == least && S(y) == -1 }, func(x, y U) U { return U(S(x) / S(y)) })
	partial("div_u", clz+7, byZero, func(x, y U) U { return x / y })
	partial("rem_s", clz+8, byZero, func(x, y U) U { return U(S(x) % S(y)) })
	partial("rem_u", clz+9, byZero, func(x, y U) U { return x % y })
	total("and", clz+10, func(x, y U) U { return x & y })
	total("or", clz+11, func(x, y U) U { return x | y })
	total("xor", clz+12, func(x, y U) U { return x ^ y })
	total("shl", clz+13, func(x, y U) U { return x << (y % width) })
	total("shr_s", clz+14, func(x, y U) U { return U(S(x) >> (y % width)) })
	total("shr_u", clz+15, func(x, y U) U { return x >> (y % width) })
	total("rotl", clz+16, func(x, y U) U { return x<<(y%width) | x>>(width-y%width) })
	total("rotr", clz+17, func(x, y U) U { return x>>(y%width) | x<<(width-y%width) })
	t.comparisons = []comparison{
		{"eqz", eqz, true, func(x, _ uint64) bool { return x == 0 }},
		{"eq", eqz + 1, false, func(x, y uint64) bool { return x == y }},
		{"ne", eqz + 2, false, func(x, y uint64) bool { return x != y }},
		{"lt_s", eqz + 3, false, func(x, y uint64) bool { return S(x) < S(y) }},
		{"lt_u", eqz + 4, false, func(x, y uint64) bool { return x < y }},
		{"gt_s", eqz + 5, false, func(x, y uint64) bool { return S(x) > S(y) }},
		{"gt_u", eqz + 6, false, func(x, y uint64) bool { return x > y }},
		{"le_s", eqz + 7, false, func(x, y uint64) bool { return S(x) <= S(y) }},
		{"le_u", eqz + 8, false, func(x, y uint64) bool { return x <= y }},
		{"ge_s", eqz + 9, false, func(x, y uint64) bool { return S(x) >= S(y) }},
		{"ge_u", eqz + 10, false, func(x, y uint64) bool { return x >= y }},
	}
	return t
}

// floatType takes the type's position, and the opcodes of its eq and abs instructions.
func floatType[F float32 | float64](name string, position, eq, abs byte, decode func(uint64) F, encode func(F) uint64) numberType {
	t := numberType{
		name: name, id: typeI32 - position, load: 0x28 + position, store: 0x36 + position, minusOne: encode(-1),
		constant: func(v uint64) code {
			return binary.LittleEndian.AppendUint64(code{opI32Const + position}, v)[:1+4<<(position-2)]
		},
	}
	for _, v := range []float64{0, 1, 2, -2.5, 0.1, math.Copysign(0, -1), math.MaxFloat32, math.Inf(1), math.Inf(-1), math.NaN()} {
		t.values = append(t.values, encode(F(v)))
	}
	for i, f := range []struct {
		name  string
		apply func(float64) float64
	}{
		{"abs", math.Abs}, {"neg", func(x float64) float64 { return -x }}, {"ceil", math.Ceil}, {"floor", math.Floor},
		{"trunc", math.Trunc}, {"nearest", math.RoundToEven}, {"sqrt", math.Sqrt},
	} {
		t.operations = append(t.operations, operation{f.name, code{abs + byte(i)}, true, func(x, _ uint64) (uint64, bool) {
			return encode(F(f.apply(float64(decode(x))))), false
		}})
	}
	for i, f := range []struct {
		name  string
		apply func(x, y F) F
	}{
		{"add", func(x, y F) F { return x + y }}, {"sub", func(x, y F) F { return x - y }},
		{"mul", func(x, y F) F { return x * y }}, {"div", func(x, y F) F { return x / y }},
		{"min", func(x, y F) F { return min(x, y) }}, {"max", func(x, y F) F { return max(x, y) }},
		{"copysign", func(x, y F) F { return F(math.Copysign(float64(x), float64(y))) }},
	} {
		t.operations = append(t.operations, operation{f.name, code{abs + 7 + byte(i)}, false, func(x, y uint64) (uint64, bool) {
			return encode(f.apply(decode(x), decode(y))), false
		}})
	}
	t.comparisons = []comparison{
		{"eq", eq, false, func(x, y uint64) bool { return decode(x) == decode(y) }},
		{"ne", eq + 1, false, func(x, y uint64) bool { return decode(x) != decode(y) }},
		{"lt", eq + 2, false, func(x, y uint64) bool { return decode(x) < decode(y) }},
		{"gt", eq + 3, false, func(x, y uint64) bool { return decode(x) > decode(y) }},
		{"le", eq + 4, false, func(x, y uint64) bool { return decode(x) <= decode(y) }},
		{"ge", eq + 5, false, func(x, y uint64) bool { return decode(x) >= decode(y) }},
	}
	return t
}
