package csv

import (
	"bytes"
	"fmt"
)

// plain normalizes a number to a decimal point and no thousands separators. Thousands separators are accepted only if the options specify
// the decimal separator.
func (d *Decoder) plain(t []byte) (number []byte, reason string) {
	if d.options.Decimal == "" {
		if d.guessed && d.delimiter == ';' && twoValued(t) {
			return nil, fmt.Sprintf(`%q is ambiguous in a semicolon-separated file, because its separator could be a decimal or a thousands separator: set decimal_separator to "." or ","`, t)
		}
		return t, ""
	}
	point := d.options.Decimal[0]
	if !bytes.ContainsAny(t, ", '\u00a0\u202f") && (point == '.' || bytes.IndexByte(t, '.') < 0) {
		return t, ""
	}
	out, ok := ungroup(d.number[:0], t, point)
	d.number = out
	if !ok {
		return nil, fmt.Sprintf("%q is not a number with the decimal separator %q", t, d.options.Decimal)
	}
	return out, ""
}

// otherPoint returns a hint for a number that has a decimal comma, or commas as thousands separators.
func (d *Decoder) otherPoint(t []byte) string {
	if d.options.Decimal != "" {
		return ""
	}
	for _, point := range []byte{'.', ','} {
		if _, ok := ungroup(nil, t, point); ok && bytes.ContainsAny(t, ", '\u00a0\u202f") {
			return `; if it uses another decimal separator, set decimal_separator to "," or "."`
		}
	}
	return ""
}

// twoValued reports whether a number has another value if points are thousands separators: 1.234, but not 0.234, 12.5 or 1234.567.
func twoValued(t []byte) bool {
	if len(t) > 0 && (t[0] == '-' || t[0] == '+') {
		t = t[1:]
	}
	before, behind, ok := bytes.Cut(t, []byte{'.'})
	return ok && len(behind) == 3 && allDigits(behind) && len(before) >= 1 && len(before) <= 3 && before[0] != '0' && allDigits(before)
}

func allDigits(t []byte) bool {
	for _, c := range t {
		if c < '0' || c > '9' {
			return false
		}
	}
	return true
}

// ungroup appends a number without thousands separators and with a decimal point. Groups have three digits and are separated by one
// character.
func ungroup(dst, t []byte, point byte) (number []byte, ok bool) {
	whole, fraction := t, []byte(nil)
	if i := bytes.LastIndexByte(t, point); i >= 0 {
		whole, fraction = t[:i], t[i+1:]
	}
	if len(whole) > 0 && (whole[0] == '-' || whole[0] == '+') {
		dst = append(dst, whole[0])
		whole = whole[1:]
	}
	first, sign := 0, ""
	for first < len(whole) && whole[first] >= '0' && whole[first] <= '9' {
		first++
	}
	dst = append(dst, whole[:first]...)
	for rest := whole[first:]; len(rest) > 0; {
		if sign == "" {
			for _, s := range []string{".", ",", " ", "'", "\u00a0", "\u202f"} {
				if s[0] != point && bytes.HasPrefix(rest, []byte(s)) {
					sign = s
				}
			}
		}
		n := len(sign)
		if n == 0 || first > 3 || !bytes.HasPrefix(rest, []byte(sign)) || len(rest) < n+3 || !allDigits(rest[n:n+3]) {
			return dst, false
		}
		dst = append(dst, rest[n:n+3]...)
		rest = rest[n+3:]
	}
	if len(whole) == first+len(".000") && sign != "" && len(fraction) == 0 && len(bytes.TrimLeft(whole[:first], "0")) == 0 {
		return dst, false // 0.123 is a fraction with the other decimal separator
	}
	if len(fraction) > 0 {
		dst = append(append(dst, '.'), fraction...)
	}
	return dst, first > 0 || len(fraction) > 0
}
