package expr

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"github.com/weirstream/weir/platform/record/sqltype"
)

func mapped(f func(string) string) kernel {
	return byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Texts[i] = f(a[0].Texts[i]) })
}

func join(dst []byte, _ *unit, i int32, a []*Vector) []byte {
	for _, v := range a {
		dst = append(dst, v.Texts[i]...)
	}
	return dst
}

// lower converts ASCII strings in the memory of the batch.
func lower(e *Eval, u *unit, i int32, a []*Vector) {
	s, start, all := a[0].Texts[i], len(e.bytes), byte(0)
	e.bytes = append(e.bytes, s...)
	out := e.bytes[start:]
	for at, c := range out {
		all |= c
		out[at] = c | byte(truth(c-'A' <= 'Z'-'A'))<<5
	}
	if u.out.Texts[i] = e.keepText(start); all >= utf8.RuneSelf {
		e.bytes, u.out.Texts[i] = e.bytes[:start], strings.ToLower(s)
	}
}

func upper(_ *Eval, u *unit, i int32, a []*Vector) {
	s := strings.ToUpper(a[0].Texts[i])
	u.out.Texts[i] = strings.ReplaceAll(s, "ß", "SS") // its uppercase form has two letters
}

// trim takes (text), (characters, text) for both ends, or (side, characters, text).
func trim(_ *Eval, u *unit, i int32, a []*Vector) {
	s, characters, side := a[len(a)-1].Texts[i], " ", "BOTH"
	if len(a) > 1 {
		characters = a[len(a)-2].Texts[i]
	}
	if len(a) > 2 {
		side = a[0].Texts[i]
	}
	if side != "TRAILING" {
		s = strings.TrimLeft(s, characters)
	}
	if side != "LEADING" {
		s = strings.TrimRight(s, characters)
	}
	u.out.Texts[i] = s
}

// cut returns the characters in the 0-based range [from, to).
func cut(s string, from, to int64) string {
	if to <= from || from < 0 {
		return ""
	}
	ascii := asciiPrefix(s[:min(int64(len(s)), to)])
	start, n := -1, int64(ascii)
	if from < n {
		start = int(from)
	}
	for at := range s[ascii:] {
		at += ascii
		if n == from {
			start = at
		}
		if n == to {
			return s[start:at]
		}
		n++
	}
	if start < 0 {
		return ""
	}
	return s[start:]
}

func substring(e *Eval, u *unit, i int32, a []*Vector) {
	s, start := a[0].Texts[i], a[1].Ints[i]
	length := int64(sqltype.Unbounded)
	if len(a) == 3 {
		if length = a[2].Ints[i]; length < 0 {
			u.null(e, i)
			return
		}
	}
	switch {
	case start > 0:
		start--
	case start < 0:
		if start += int64(runes(s)); start < 0 {
			u.out.Texts[i] = ""
			return
		}
	}
	u.out.Texts[i] = cut(s, start, start+length)
}

func position(_ *Eval, u *unit, i int32, a []*Vector) {
	from := int64(1)
	if len(a) == 3 {
		from = a[2].Ints[i]
	}
	u.out.Ints[i] = located(a[1].Texts[i], a[0].Texts[i], from)
}

func reverse(dst []byte, _ *unit, i int32, a []*Vector) []byte {
	for s := a[0].Texts[i]; s != ""; {
		_, size := utf8.DecodeLastRuneInString(s)
		dst = append(dst, s[len(s)-size:]...)
		s = s[:len(s)-size]
	}
	return dst
}

// MaxTextBytes is the maximum size of a string that a function produces.
const MaxTextBytes = 16 << 20

func repeatText(e *Eval, u *unit, i int32, a []*Vector) {
	s, n := a[0].Texts[i], max(0, a[1].Ints[i])
	if len(s) > 0 && n > int64(MaxTextBytes/len(s)) {
		e.fail(i, "the result of REPEAT exceeds %d bytes", MaxTextBytes)
		u.null(e, i)
		return
	}
	u.out.Texts[i] = strings.Repeat(s, int(n))
}

func splitIndex(e *Eval, u *unit, i int32, a []*Vector) {
	rest, separator := a[0].Texts[i], a[1].Texts[i]
	if len(separator) == 1 && rest != "" {
		if part, ok := partAt(rest, separator[0], a[2].Ints[i]); ok {
			u.out.Texts[i] = part
			return
		}
		u.null(e, i)
		return
	}
	for n := a[2].Ints[i]; n >= 0 && rest != ""; n-- {
		found, after, more := rest, "", false
		if separator != "" {
			found, after, more = strings.Cut(rest, separator)
		}
		if n == 0 {
			u.out.Texts[i] = found
			return
		}
		if rest = after; !more {
			break
		}
	}
	u.null(e, i)
}

// replaced is strings.ReplaceAll in the memory of the batch.
func (e *Eval) replaced(s, old, by string) string {
	at := strings.Index(s, old)
	if at < 0 {
		return s
	}
	if old == "" { // between all characters
		return strings.ReplaceAll(s, old, by)
	}
	start := len(e.bytes)
	for at >= 0 {
		e.bytes = append(append(e.bytes, s[:at]...), by...)
		s = s[at+len(old):]
		at = strings.Index(s, old)
	}
	e.bytes = append(e.bytes, s...)
	return e.keepText(start)
}

// partAt scans eight bytes at a time, because most parts are too short to amortize the setup of a search.
func partAt(s string, separator byte, n int64) (string, bool) {
	const ones, lowBits = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
	b, from, at := unsafe.Slice(unsafe.StringData(s), len(s)), 0, 0
	for ; at+8 <= len(b) && n >= 0; at += 8 {
		x := binary.LittleEndian.Uint64(b[at:at+8]) ^ ones*uint64(separator)
		for found := ^((x&lowBits + lowBits) | x | lowBits); found != 0; found &= found - 1 { // a bit per zero byte
			end := at + bits.TrailingZeros64(found)/8
			if n == 0 {
				return s[from:end], true
			}
			n, from = n-1, end+1
		}
	}
	for ; at < len(s) && n >= 0; at++ {
		if s[at] != separator {
			continue
		}
		if n == 0 {
			return s[from:at], true
		}
		n--
		from = at + 1
	}
	return s[from:], n == 0
}

// characters returns the characters to trim.
func characters(a []*Vector, i int32) string {
	if len(a) > 1 {
		return a[1].Texts[i]
	}
	return " "
}

func joinPresent(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	start, first := len(e.bytes), true
	for _, v := range a[1:] {
		if v.Null(i) {
			continue
		}
		if !first {
			e.bytes = append(e.bytes, a[0].Texts[i]...)
		}
		first = false
		e.bytes = append(e.bytes, v.Texts[i]...)
	}
	u.out.Texts[i] = e.keepText(start)
}

func capitals(dst []byte, _ *unit, i int32, a []*Vector) []byte {
	within := false
	for _, r := range a[0].Texts[i] {
		switch {
		case r >= 0x80: // a non-ASCII letter is unchanged, ends a word and does not start one
		case within:
			r = unicode.ToLower(r)
		default:
			r = unicode.ToUpper(r)
		}
		within = r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r))
		dst = utf8.AppendRune(dst, r)
	}
	return dst
}

// translate replaces characters. A NULL list counts as empty.
func translate(dst []byte, i int32, a []*Vector) []byte {
	var from, to []rune
	if !a[1].Null(i) {
		from = []rune(a[1].Texts[i])
	}
	if !a[2].Null(i) {
		to = []rune(a[2].Texts[i])
	}
	for _, r := range a[0].Texts[i] {
		switch at := slices.Index(from, r); {
		case at < 0:
			dst = utf8.AppendRune(dst, r)
		case at < len(to):
			dst = utf8.AppendRune(dst, to[at])
		}
	}
	return dst
}
