package scalar

import (
	"bytes"
	"fmt"
)

// localSigns are the separators that do not occur in a plain number.
const localSigns = ", '\u00a0\u202f"

// Numbers applies the decimal_separator option. It is not safe for concurrent use.
type Numbers struct {
	Separator string // a period, a comma or empty

	scratch []byte
}

// Plain returns a number with a decimal point and without thousands separators, or the reason why it is invalid. Without
// a Separator, it returns t. The result is valid until the next call.
func (n *Numbers) Plain(t []byte) (number []byte, reason string) {
	if n.Separator == "" || !bytes.ContainsAny(t, localSigns) && (n.Separator == "." || bytes.IndexByte(t, '.') < 0) {
		return t, ""
	}
	var ok bool
	if n.scratch, ok = ungroup(n.scratch[:0], t, n.Separator[0]); !ok {
		return nil, fmt.Sprintf("%q is not a number with the decimal separator %q", t, n.Separator)
	}
	return n.scratch, ""
}

// Hint returns a hint for an invalid number that would be valid with a Separator.
func (n *Numbers) Hint(t []byte) string {
	for _, point := range []byte{'.', ','} {
		if _, ok := ungroup(nil, t, point); ok && n.Separator == "" && bytes.ContainsAny(t, localSigns) {
			return `; if it uses another decimal separator, set decimal_separator to "," or "."`
		}
	}
	return ""
}

// AllDigits reports whether t contains only ASCII digits.
func AllDigits(t []byte) bool {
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
		if n == 0 || first > 3 || !bytes.HasPrefix(rest, []byte(sign)) || len(rest) < n+3 || !AllDigits(rest[n:n+3]) {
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
