package sqlvalue

import (
	"math/bits"

	"github.com/weirstream/weir/platform/record/int128"
)

const (
	maxExponent = 1 << 20 // beyond it any number is zero or too large
	maxDigits   = int128.MaxDigits
)

// ParseDecimal reads a number with sign, fraction and exponent as value*10^scale,
// exactly: digits that do not fit are a problem, never rounded away. The scale
// may be negative.
func ParseDecimal(text []byte, precision, scale int) (int128.Int, Problem) {
	return parseDecimal(text, precision, scale, exact)
}

// FloorDecimal is ParseDecimal that cuts what is finer than the scale, towards
// the smaller number.
func FloorDecimal(text []byte, precision, scale int) (int128.Int, Problem) {
	return parseDecimal(text, precision, scale, floor)
}

// RoundDecimal is ParseDecimal that rounds to the scale, with ties away from zero, like Java's HALF_UP.
func RoundDecimal(text []byte, precision, scale int) (int128.Int, Problem) {
	return parseDecimal(text, precision, scale, halfUp)
}

// finer says what becomes of digits behind the scale.
type finer uint8

const (
	exact finer = iota // they are Inexact
	floor
	halfUp
)

func parseDecimal(text []byte, precision, scale int, finer finer) (int128.Int, Problem) {
	i, negative := 0, false
	if i < len(text) && (text[i] == '-' || text[i] == '+') {
		negative = text[i] == '-'
		i++
	}
	var hi, lo uint64
	var dropped byte                   // the first digit that did not fit
	digits, zeros, exponent := 0, 0, 0 // significant digits so far; zeros after them
	seen, fraction, rest := false, false, false
	for ; i < len(text); i++ {
		c := text[i]
		if c == '.' && !fraction {
			fraction = true
			continue
		}
		if c < '0' || c > '9' {
			break
		}
		seen = true
		if rest { // no more digits are kept
			if !fraction {
				exponent++
			}
			continue
		}
		if fraction {
			exponent--
		}
		if c == '0' {
			if digits > 0 {
				zeros++
			}
			continue
		}
		if digits+zeros+1 > maxDigits {
			if finer == exact {
				return int128.Int{}, tooMany(text[i:], exponent, scale)
			}
			rest, dropped = true, c
			exponent++
			continue
		}
		digits += zeros + 1
		for ; zeros > 0; zeros-- {
			hi, lo = times10(hi, lo)
		}
		hi, lo = times10(hi, lo)
		var carry uint64
		lo, carry = bits.Add64(lo, uint64(c-'0'), 0)
		hi += carry
	}
	if !seen {
		return int128.Int{}, NotANumber
	}
	if i < len(text) && (text[i] == 'e' || text[i] == 'E') {
		e, ok := parseExponent(text[i+1:])
		if !ok {
			return int128.Int{}, NotANumber
		}
		exponent += e
	} else if i < len(text) {
		return int128.Int{}, NotANumber
	}
	if digits == 0 {
		return int128.Int{}, ""
	}
	shift := exponent + zeros + scale
	if digits+shift > precision {
		return int128.Int{}, TooLarge
	}
	roundUp := dropped >= '5' && exponent+scale == 0
	if shift < 0 {
		if finer == exact {
			return int128.Int{}, Inexact
		}
		hi, lo, rest = cut(hi, lo, -shift-1, rest)
		roundUp = bits.Rem64(hi, lo, 10) >= 5
		hi, lo, rest = cut(hi, lo, 1, rest)
	}
	for ; shift > 0; shift-- {
		hi, lo = times10(hi, lo)
	}
	if finer == floor && rest && negative || finer == halfUp && roundUp {
		var carry uint64
		lo, carry = bits.Add64(lo, 1, 0)
		hi += carry
		if h, l, _ := cut(hi, lo, precision, false); h|l != 0 {
			return int128.Int{}, TooLarge
		}
	}
	v := int128.Int{Hi: int64(hi), Lo: lo}
	if negative {
		v = v.Neg()
	}
	return v, ""
}

// cut takes the last digits of a number away; rest tells whether any was not zero.
func cut(hi, lo uint64, digits int, before bool) (h, l uint64, rest bool) {
	rest = before
	for digits > 0 && hi|lo != 0 {
		n := min(digits, len(powers)-1)
		digits -= n
		var left uint64
		lo, left = bits.Div64(hi%powers[n], lo, powers[n])
		hi /= powers[n]
		rest = rest || left != 0
	}
	return hi, lo, rest
}

// powers of ten that 64 bits hold.
var powers = func() (p [20]uint64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = p[i-1] * 10
	}
	return p
}()

// tooMany names the problem of a number with more digits than any decimal: too
// large, or, if they stand behind the point, inexact.
func tooMany(rest []byte, exponent, scale int) Problem {
	if exponent+scale < 0 {
		return Inexact
	}
	for _, c := range rest {
		if c == '.' {
			return Inexact
		}
	}
	return TooLarge
}

func times10(hi, lo uint64) (uint64, uint64) {
	carry, low := bits.Mul64(lo, 10)
	return hi*10 + carry, low
}

func parseExponent(text []byte) (int, bool) {
	i, negative := 0, false
	if i < len(text) && (text[i] == '-' || text[i] == '+') {
		negative = text[i] == '-'
		i++
	}
	if i == len(text) {
		return 0, false
	}
	n := 0
	for ; i < len(text); i++ {
		if text[i] < '0' || text[i] > '9' {
			return 0, false
		}
		n = min(n*10+int(text[i]-'0'), maxExponent)
	}
	if negative {
		n = -n
	}
	return n, true
}

// intDigits is the most digits that an int64 has.
const intDigits = 19

// ParseInt reads an integer; 1.0 and 1e3 are integers too.
func ParseInt(text []byte) (int64, Problem) {
	if n, ok := shortInt(text); ok {
		return n, ""
	}
	v, p := ParseDecimal(text, intDigits, 0)
	if p != "" {
		if p == Inexact {
			p = "is not an integer"
		}
		return 0, p
	}
	n, ok := v.Int64()
	if !ok {
		return 0, TooLarge
	}
	return n, ""
}

// shortInt reads digits that surely fit 64 bits, perhaps behind a minus.
func shortInt(text []byte) (n int64, ok bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	if len(text) == 0 || len(text) >= intDigits {
		return 0, false
	}
	for _, c := range text {
		if c -= '0'; c > 9 {
			return 0, false
		}
		n = n*10 + int64(c)
	}
	if negative {
		n = -n
	}
	return n, true
}

// AppendDecimal writes value/10^scale with all of its digits.
func AppendDecimal(dst []byte, v int128.Int, scale int) []byte {
	if v.Hi < 0 {
		dst, v = append(dst, '-'), v.Neg()
	}
	hi, lo := uint64(v.Hi), v.Lo
	var digits [maxDigits + 2]byte
	n := len(digits)
	for hi != 0 || lo != 0 || len(digits)-n <= scale {
		var rest uint64
		quotient := hi / 10
		lo, rest = bits.Div64(hi%10, lo, 10)
		hi = quotient
		n--
		digits[n] = byte('0' + rest)
	}
	point := len(digits) - scale
	dst = append(dst, digits[n:point]...)
	if scale > 0 {
		dst = append(append(dst, '.'), digits[point:]...)
	}
	return dst
}

// ParseMicros parses a count of a unit of 10^scale microseconds. It rounds down to a microsecond.
func ParseMicros(text []byte, scale int) (int64, Problem) {
	v, p := FloorDecimal(text, intDigits, scale)
	n, ok := v.Int64()
	if p == "" && !ok {
		p = TooLarge
	}
	return n, p
}
