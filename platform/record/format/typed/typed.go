// Package typed puts values of formats that have types of their own into columns:
// integers that stand for times or decimals, numbers of any length, identifiers. What
// becomes of a value is decided once, for a column; appending allocates nothing. It must
// not know how a format writes its values.
package typed

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/int128"
)

// Meaning is what an integer stands for.
type Meaning uint8

// The meanings.
const (
	Number      Meaning = iota
	Days                // since 1970
	ClockMillis         // since midnight
	ClockMicros
	ClockNanos
	Millis // since 1970
	Micros
	Nanos
)

// Clock tells the times of day, Instant those since 1970.
func (m Meaning) Clock() bool { return m >= ClockMillis && m <= ClockNanos }

// Instant tells the times since 1970.
func (m Meaning) Instant() bool { return m >= Millis }

// units are what the option time_unit makes of plain numbers.
var units = map[format.Unit]Meaning{format.Millis: Millis, format.Micros: Micros, format.Nanos: Nanos}

// The reasons why a value does not fit.
const (
	TooLarge = "is out of range of"
	Inexact  = "has more fractional digits than"
)

type conversion uint8

const (
	whole conversion = iota
	long
	toFloat
	toDouble
	times
	divided
	toDecimal
)

// Ints puts integers into a column.
type Ints struct {
	to conversion
	by int64
	Decimals
}

// IntsFor finds out what becomes of integers with a meaning in a column; false: nothing can.
func IntsFor(m Meaning, t *schema.Type, unit format.Unit) (Ints, bool) {
	switch k := t.Kind; {
	case k == schema.Int64:
		return Ints{to: long}, true
	case k.Integer() && (m == Number || m == Days):
		return Ints{to: whole}, true
	case k == schema.Float32 && m == Number:
		return Ints{to: toFloat}, true
	case k == schema.Float64 && m == Number:
		return Ints{to: toDouble}, true
	case k == schema.Decimal && m == Number:
		return Ints{to: toDecimal, Decimals: DecimalsFor(0, t)}, true
	case k == schema.Date32:
		return Ints{to: whole}, m == Days
	case k == schema.Time:
		return scaled(m - ClockMillis), m.Clock()
	case k == schema.Timestamp || k == schema.DateTime:
		if m == Number && unit == format.Seconds {
			return Ints{to: times, by: 1_000_000}, true
		}
		if m == Number {
			m = units[unit]
		}
		return scaled(m - Millis), m.Instant()
	}
	return Ints{}, false
}

// Scaled is for integers that are decimals with so many fractional digits.
func Scaled(scale int, t *schema.Type) Ints {
	return Ints{to: toDecimal, Decimals: DecimalsFor(scale, t)}
}

// scaled makes microseconds of milli-, micro- and nanoseconds.
func scaled(unit Meaning) Ints {
	return [...]Ints{{to: times, by: 1000}, {to: long}, {to: divided, by: 1000}}[min(unit, 2)]
}

// Append appends a value, or says why it does not fit.
func (i *Ints) Append(c *frame.ColumnBuilder, v int64) (why string) {
	switch i.to {
	case long:
		c.AppendInt64(v)
	case whole:
		if !c.AppendInt(v) {
			return TooLarge
		}
	case times:
		if v > math.MaxInt64/i.by || v < math.MinInt64/i.by {
			return TooLarge
		}
		c.AppendInt64(v * i.by)
	case divided: // what is below a microsecond is cut
		q := v / i.by
		if v%i.by < 0 {
			q--
		}
		c.AppendInt64(q)
	case toDouble:
		c.AppendFloat64(float64(v))
	case toFloat:
		c.AppendFloat32(float32(v))
	case toDecimal:
		return i.Decimals.Append(c, int128.Of(v))
	}
	return ""
}

// AppendUnsigned is Append for a value without a sign.
func (i *Ints) AppendUnsigned(c *frame.ColumnBuilder, v uint64) (why string) {
	switch {
	case v <= math.MaxInt64:
		return i.Append(c, int64(v))
	case i.to == toDouble:
		c.AppendFloat64(float64(v))
	case i.to == toFloat:
		c.AppendFloat32(float32(v))
	case i.to == toDecimal:
		return i.Decimals.Append(c, int128.Int{Lo: v})
	default:
		return TooLarge
	}
	return ""
}

// Decimals puts unscaled numbers into a column of decimals.
type Decimals struct{ from, precision, scale int }

// DecimalsFor is for numbers with so many fractional digits.
func DecimalsFor(scale int, t *schema.Type) Decimals {
	return Decimals{from: scale, precision: t.Precision, scale: t.Scale}
}

// Append appends a number exactly, or says why it does not fit.
func (d *Decimals) Append(c *frame.ColumnBuilder, v int128.Int) (why string) {
	ok := true
	switch {
	case d.scale > d.from:
		v, ok = v.Rescale(d.from, d.scale)
	case d.scale < d.from:
		cut, fits := v.Rescale(d.from, d.scale)
		back, whole := cut.Rescale(d.scale, d.from)
		if !fits || !whole || back != v {
			return Inexact
		}
		v = cut
	}
	if !ok || !v.Fits(d.precision) {
		return TooLarge
	}
	c.AppendDecimal(v.Hi, v.Lo)
	return ""
}

// BigEndian reads a number in two's complement; false if it has more than 128 bits.
func BigEndian(b []byte) (int128.Int, bool) {
	var sign byte
	if len(b) > 0 && b[0] >= 0x80 {
		sign = 0xff
	}
	for len(b) > 16 {
		if b[0] != sign || (b[1]^sign) >= 0x80 {
			return int128.Int{}, false
		}
		b = b[1:]
	}
	var all [16]byte
	if sign != 0 {
		for i := range all[:16-len(b)] {
			all[i] = sign
		}
	}
	copy(all[16-len(b):], b)
	return int128.Int{Hi: int64(binary.BigEndian.Uint64(all[:])), Lo: binary.BigEndian.Uint64(all[8:])}, true
}

// PutBigEndian writes a number into 16 bytes and gives how many of them it needs.
func PutBigEndian(to *[16]byte, v int128.Int) (size int) {
	binary.BigEndian.PutUint64(to[:], uint64(v.Hi))
	binary.BigEndian.PutUint64(to[8:], v.Lo)
	var sign byte
	if v.Hi < 0 {
		sign = 0xff
	}
	for size = 16; size > 1 && to[16-size] == sign && (to[17-size]^sign) < 0x80; size-- {
	}
	return size
}

const uuidBytes = 16

// AppendUUID appends the text of an identifier of 16 bytes.
func AppendUUID(c *frame.ColumnBuilder, id []byte) {
	var text [36]byte
	at := 0
	for i, end := range [...]int{4, 6, 8, 10, uuidBytes} {
		begin := [...]int{0, 4, 6, 8, 10}[i]
		at += hex.Encode(text[at:], id[begin:end])
		if end < uuidBytes {
			text[at] = '-'
			at++
		}
	}
	c.AppendBytes(text[:])
}

// NoField says that records lack what a column needs, and what was probably meant.
func NoField(column string, names []string) error {
	near := ""
	if hint := nearest.Suggest(column, names); hint != "" {
		near = ": " + hint
	}
	return fmt.Errorf("column %q is not nullable, but the records have no such field%s", column, near)
}
