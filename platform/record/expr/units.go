package expr

import (
	"slices"
	"unicode/utf16"
)

// These functions count characters as Java does, in UTF-16 code units.

// beyond counts the characters that require two UTF-16 code units.
func beyond(s string) (n int64) {
	for i := asciiPrefix(s); i < len(s); i++ {
		if s[i] >= 0xf0 {
			n++
		}
	}
	return n
}

// units returns the first n UTF-16 code units of a string. Half of a surrogate pair becomes a question mark.
func units(s string, n int64) string {
	if beyond(s) == 0 {
		return cut(s, 0, n)
	}
	for at, r := range s {
		if n -= int64(utf16.RuneLen(r)); n < 0 {
			if n == -1 && r > 0xffff {
				return s[:at] + "?"
			}
			return s[:at]
		}
	}
	return s
}

// appendPadding appends n UTF-16 code units of a repeated string.
func appendPadding(dst []byte, filling string, n int64) []byte {
	each := int64(runes(filling)) + beyond(filling)
	start, size := len(dst), int(n/each)*len(filling)
	dst = slices.Grow(dst, size)[:start+size]
	for done := copy(dst[start:], filling); done < size; {
		done += copy(dst[start+done:], dst[start:start+done])
	}
	return append(dst, units(filling, n%each)...)
}

// pad pads or truncates a string to a length in characters.
func pad(front bool) rowKernel {
	return func(e *Eval, u *unit, i int32, a []*Vector) {
		s, n, filling := a[0].Texts[i], a[1].Ints[i], a[2].Texts[i]
		have := int64(runes(s)) + beyond(s) // counted as Java does
		if n < 0 || filling == "" || n*int64(len(filling)) > MaxTextBytes {
			if n > 0 && filling != "" {
				e.fail(i, "the result of %s exceeds %d bytes", u.node.Name, MaxTextBytes)
			}
			u.null(e, i)
			return
		}
		if n <= have {
			u.out.Texts[i] = units(s, n)
			return
		}
		start := len(e.bytes)
		if front {
			e.bytes = append(appendPadding(e.bytes, filling, n-have), s...)
		} else {
			e.bytes = appendPadding(append(e.bytes, s...), filling, n-have)
		}
		u.out.Texts[i] = e.keepText(start)
	}
}

func overlay(e *Eval, u *unit, i int32, a []*Vector) {
	s, with, start := a[0].Texts[i], a[1].Texts[i], a[2].Ints[i]
	length, have := int64(runes(with))+beyond(with), int64(runes(s))+beyond(s)
	if len(a) == 4 {
		length = max(0, a[3].Ints[i])
	}
	if start < 1 || start > have {
		u.out.Texts[i] = s
		return
	}
	from := len(e.bytes)
	e.bytes = append(append(e.bytes, units(s, start-1)...), with...)
	if beyond(s) == 0 {
		e.bytes = append(e.bytes, cut(s, min(have, start-1+length), have)...)
	} else {
		rest := utf16.Encode([]rune(s))[min(have, start-1+length):]
		if len(rest) > 0 && rest[0]>>10 == 0xdc00>>10 { // a low surrogate
			rest[0] = '?'
		}
		e.bytes = append(e.bytes, string(utf16.Decode(rest))...)
	}
	u.out.Texts[i] = e.keepText(from)
}
