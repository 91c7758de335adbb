package sqlvalue

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// The first byte of a sortable value.
const (
	sortsFirst = iota // also ends a nested value
	sortsPresent
	sortsLast
)

const topBit = 1 << 63

// AppendSortable appends bytes that sort as Compare does, and of which none is a prefix of another. Aggregates store them,
// so the format must never change. Numbers are big-endian, and a descending order inverts all bytes after the first.
//
//	NULL                    | 0 or 2 |
//	boolean, integer, time  | 1 | 8 bytes, top bit inverted |
//	floating-point number   | 1 | 8 bytes of the canonical DOUBLE, top bit inverted, or all bits if negative |
//	decimal                 | 1 | 16 bytes, top bit inverted |
//	string, bytes, variant  | 1 | the bytes, with 255 after each 0 | 0 0 |
//	nested value            | 1 | the parts, with entries sorted by key | 0 |
func AppendSortable(dst []byte, t *sqltype.Type, v *Value, descending, nullsFirst bool) []byte {
	switch {
	case v.Null && nullsFirst:
		return append(dst, sortsFirst)
	case v.Null:
		return append(dst, sortsLast)
	}
	dst = append(dst, sortsPresent)
	start := len(dst)
	switch k := t.Kind; {
	case k.Approximate():
		bits := math.Float64bits(CanonicalFloat(v.Real))
		dst = binary.BigEndian.AppendUint64(dst, bits^(uint64(int64(bits)>>63)|topBit))
	case k == sqltype.Decimal:
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(v.Wide.Hi)^topBit), v.Wide.Lo)
	case k.Text(), k.Blob(), k == sqltype.Variant:
		dst = append(append(dst, strings.ReplaceAll(v.Text, "\x00", "\x00\xff")...), 0, 0)
	case k.Nested():
		parts := orderedParts(t, v.Parts)
		for i := range parts {
			dst = AppendSortable(dst, PartType(t, i), &parts[i], false, false)
		}
		dst = append(dst, sortsFirst)
	default:
		dst = binary.BigEndian.AppendUint64(dst, uint64(v.Int)^topBit)
	}
	for i := start; descending && i < len(dst); i++ {
		dst[i] = ^dst[i]
	}
	return dst
}

// ReadSortable decodes the value at the start of s, which was appended in ascending order with NULL last.
func ReadSortable(s string, t *sqltype.Type) (v Value, rest string, ok bool) {
	if s, ok = strings.CutPrefix(s, string(rune(sortsPresent))); !ok {
		rest, ok = strings.CutPrefix(s, string(rune(sortsLast)))
		return Value{Null: true}, rest, ok
	}
	word := func(at int) uint64 { return binary.BigEndian.Uint64([]byte(s[at : at+8])) }
	switch k := t.Kind; {
	case k.Text(), k.Blob(), k == sqltype.Variant:
		escaped, rest, ok := strings.Cut(s, "\x00\x00")
		return Value{Text: strings.ReplaceAll(escaped, "\x00\xff", "\x00")}, rest, ok
	case k.Nested():
		return readSortableParts(s, t)
	case len(s) < 8, k == sqltype.Decimal && len(s) < 16:
		return v, "", false
	case k == sqltype.Decimal:
		return Value{Wide: int128.Int{Hi: int64(word(0) ^ topBit), Lo: word(8)}}, s[16:], true
	case k.Approximate():
		bits := word(0)
		return Value{Real: math.Float64frombits(bits ^ (uint64(int64(^bits)>>63) | topBit))}, s[8:], true
	}
	return Value{Int: int64(word(0) ^ topBit)}, s[8:], true
}

func readSortableParts(s string, t *sqltype.Type) (v Value, rest string, ok bool) {
	for s != "" {
		n := len(v.Parts)
		if s[0] == sortsFirst {
			return v, s[1:], n >= len(t.Fields) && (n%2 == 0 || !t.Kind.HasEntries())
		}
		if t.Kind == sqltype.Row && n == len(t.Fields) {
			break
		}
		var part Value
		if part, s, ok = ReadSortable(s, PartType(t, n)); !ok {
			break
		}
		v.Parts = append(v.Parts, part)
	}
	return v, "", false
}
