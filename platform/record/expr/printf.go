package expr

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

func bindPrintf(b *binding) (sqltype.Type, error) { return text.Null(), b.want(0, text) }

// specifierSyntax is %[index$][flags][width][.precision]conversion of java.util.Formatter.
var specifierSyntax = lazyregexp.New(`^%(?:([1-9]\d{0,6})\$)?([-#+ 0,(<]*)(\d{1,7})?(?:\.(\d{1,7}))?([a-zA-Z%])`)

// specifier is one parsed format specifier. Width and precision are -1 if absent.
type specifier struct {
	flags            string
	width, precision int
	conversion       byte // in lowercase
	upper            bool
}

// allowedFlags lists the flags that each conversion accepts.
var allowedFlags = map[byte]string{
	's': "-<", 'b': "-<", 'c': "-<", 'd': "-+ 0,(<", 'x': "-#0<", 'o': "-#0<", 'f': "-#+ 0,(<", 'e': "-#+ 0(<", 'g': "-+ 0,(<", '%': "-", 'n': "",
}

func (s *specifier) has(flag byte) bool { return strings.IndexByte(s.flags, flag) >= 0 }

// valid reports whether Java accepts the combination of flags, width and precision.
func (s *specifier) valid() bool {
	allowed, known := allowedFlags[s.conversion]
	for i := range len(s.flags) {
		if strings.IndexByte(allowed, s.flags[i]) < 0 || strings.IndexByte(s.flags, s.flags[i]) != i {
			return false
		}
	}
	return known && !(s.upper && strings.IndexByte("dofn", s.conversion) >= 0) &&
		(s.precision < 0 || strings.IndexByte("sbfeg", s.conversion) >= 0) &&
		(s.width >= 0 || !s.has('-') && !s.has('0')) && (s.width < 0 || s.conversion != 'n') &&
		(!s.has('-') || !s.has('0')) && (!s.has('+') || !s.has(' '))
}

func numberOr(digits string, absent int) int {
	if n, err := strconv.Atoi(digits); err == nil {
		return n
	}
	return absent
}

// printf formats values as java.util.Formatter does. The result is NULL where Java throws:
// for an invalid specifier, a missing argument or an argument of the wrong type.
func printf(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	start, next, previous := len(e.bytes), 1, len(a)
	for rest := a[0].Texts[i]; rest != ""; {
		at := strings.IndexByte(rest, '%')
		if at < 0 {
			e.bytes = append(e.bytes, rest...)
			break
		}
		e.bytes = append(e.bytes, rest[:at]...)
		m := specifierSyntax.FindStringSubmatch(rest[at:])
		if m == nil {
			u.null(e, i)
			return
		}
		rest = rest[at+len(m[0]):]
		lower := strings.ToLower(m[5])
		s := specifier{flags: m[2], width: numberOr(m[3], -1), precision: numberOr(m[4], -1), conversion: lower[0], upper: lower != m[5]}
		value, ok := "", s.valid()
		switch {
		case !ok:
		case s.conversion == '%':
			value = "%"
		case s.conversion == 'n':
			value = "\n"
		case s.has('<'):
		case m[1] != "":
			previous = numberOr(m[1], 0)
		default:
			previous, next = next, next+1
		}
		if ok && value == "" {
			if ok = previous < len(a); ok {
				value, ok = s.format(u.args[previous].node.Type, a[previous], i)
			}
		}
		if !ok {
			u.null(e, i)
			return
		}
		if e.bytes = append(e.bytes, s.justify(value)...); len(e.bytes)-start > MaxTextBytes {
			e.fail(i, "the result of PRINTF exceeds %d bytes", MaxTextBytes)
			u.null(e, i)
			return
		}
	}
	u.out.Texts[i] = e.keepText(start)
}

// format converts one value; false if the conversion does not accept its type.
func (s *specifier) format(t sqltype.Type, v *Vector, i int32) (string, bool) {
	var value string
	switch {
	case s.conversion == 'b':
		value = strconv.FormatBool(!v.Null(i) && (t.Kind != sqltype.Boolean || v.Bools[i]))
	case v.Null(i):
		value = "null"
	case s.conversion == 's' && t.Kind == sqltype.Boolean:
		value = strconv.FormatBool(v.Bools[i])
	case s.conversion == 's':
		value = string(appendValue(nil, t, v, i))
	case strings.IndexByte("feg", s.conversion) >= 0:
		return s.fraction(t, v, i)
	case !t.Kind.Integer():
		return "", false
	default:
		return s.integer(t, v.Ints[i])
	}
	if s.precision >= 0 {
		value = units(value, int64(s.precision))
	}
	return value, true
}

func (s *specifier) integer(t sqltype.Type, n int64) (string, bool) {
	switch s.conversion {
	case 'd':
		digits, negative := strings.CutPrefix(strconv.FormatInt(n, 10), "-")
		return s.signed(negative, s.grouped(digits)), true
	case 'c':
		return string(rune(n)), t.Kind != sqltype.BigInt && n >= 0 && n <= utf8.MaxRune
	}
	bits := uint64(n) & (math.MaxUint64 >> (64 - 8<<(t.Kind-sqltype.TinyInt)))
	prefix, digits := "0x", strconv.FormatUint(bits, 16)
	if s.conversion == 'o' {
		prefix, digits = "0", strconv.FormatUint(bits, 8)
	}
	if !s.has('#') {
		prefix = ""
	}
	return s.zeroPadded(prefix, digits, ""), true
}

// fraction formats %f, %e and %g. Java rounds the shortest decimal form of a double half up,
// where C rounds its binary value.
func (s *specifier) fraction(t sqltype.Type, v *Vector, i int32) (string, bool) {
	var plain string
	switch {
	case t.Kind == sqltype.Decimal:
		plain = string(sqlvalue.AppendDecimal(nil, v.Wides[i], t.Scale))
	case !t.Kind.Approximate():
		return "", false
	case math.IsNaN(v.Reals[i]):
		return "NaN", true
	case math.IsInf(v.Reals[i], 0):
		unpadded := specifier{flags: s.flags}
		return unpadded.signed(v.Reals[i] < 0, "Infinity"), true
	default:
		plain = strconv.FormatFloat(v.Reals[i], 'f', -1, 64)
	}
	plain, negative := strings.CutPrefix(plain, "-")
	whole, decimals, _ := strings.Cut(plain, ".")
	d := digitString{digits: strings.TrimLeft(whole+decimals, "0"), point: 1}
	if d.digits != "" {
		d.point = len(d.digits) - len(decimals)
	}
	precision, scientific := s.precision, s.conversion == 'e'
	if precision < 0 {
		precision = 6
	}
	if s.conversion == 'g' {
		precision = max(precision, 1)
		d = d.round(precision)
		if scientific = d.point < -3 || d.point > precision; scientific {
			precision--
		} else {
			precision -= d.point
		}
	}
	exponent := ""
	if scientific {
		d = d.round(precision + 1)
		exponent = "e+"
		if d.point < 1 {
			exponent = "e-"
		}
		power := strconv.Itoa(max(d.point-1, 1-d.point))
		exponent += strings.Repeat("0", max(0, 2-len(power))) + power
		d.point = 1
	}
	whole, decimals = d.round(d.point + precision).split(precision)
	if decimals != "" || s.has('#') {
		decimals = "." + decimals
	}
	return s.signed(negative, s.grouped(whole)+decimals+exponent), true
}

// digitString is the number 0.digits × 10^point.
type digitString struct {
	digits string
	point  int
}

// round keeps n digits, rounding half up.
func (d digitString) round(n int) digitString {
	if n >= len(d.digits) {
		return d
	}
	if n < 0 || d.digits[n] < '5' {
		return digitString{d.digits[:max(n, 0)], d.point}
	}
	kept := []byte(strings.TrimRight(d.digits[:n], "9"))
	if len(kept) == 0 {
		return digitString{"1", d.point + 1}
	}
	kept[len(kept)-1]++
	return digitString{string(kept), d.point}
}

// split returns the digits before the decimal point, and n digits after it.
func (d digitString) split(n int) (whole, decimals string) {
	digits, point := strings.Repeat("0", max(0, 1-d.point))+d.digits, max(d.point, 1)
	digits += strings.Repeat("0", max(0, point+n-len(digits)))
	return digits[:point], digits[point : point+n]
}

func (s *specifier) grouped(digits string) string {
	for at := len(digits) - 3; at > 0 && s.has(','); at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

func (s *specifier) signed(negative bool, magnitude string) string {
	switch {
	case negative && s.has('('):
		return s.zeroPadded("(", magnitude, ")")
	case negative:
		return s.zeroPadded("-", magnitude, "")
	case s.has('+'):
		return s.zeroPadded("+", magnitude, "")
	case s.has(' '):
		return s.zeroPadded(" ", magnitude, "")
	}
	return s.zeroPadded("", magnitude, "")
}

func (s *specifier) zeroPadded(prefix, digits, suffix string) string {
	if s.has('0') {
		prefix += strings.Repeat("0", max(0, s.width-len(prefix)-len(digits)-len(suffix)))
	}
	return prefix + digits + suffix
}

// justify applies the case of the conversion and pads a value with spaces.
func (s *specifier) justify(value string) string {
	if s.upper {
		value = strings.ToUpper(value)
	}
	padding := strings.Repeat(" ", max(0, s.width-runes(value)-int(beyond(value))))
	if s.has('-') {
		return value + padding
	}
	return padding + value
}
