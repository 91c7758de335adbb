package expr

import (
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// appendTidy writes JSON without white space and with sorted keys.
func appendTidy(dst []byte, s string) []byte {
	switch s[0] {
	case '{':
		members := membersOf(s)
		for i := range members {
			members[i].value = string(appendTidy(nil, members[i].value))
		}
		return appendObject(dst, members)
	case '[':
		dst = append(dst, '[')
		for i, part := range partsOf(s) {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendTidy(dst, part)
		}
		return append(dst, ']')
	case '"':
		if strings.Contains(s, `\`) {
			return appendQuoted(dst, jsonText(s))
		}
		return append(dst, s...)
	}
	return append(dst, plainNumber(s)...)
}

type member struct{ key, value string }

// appendObject writes members sorted by key. If a key is duplicated, the last member applies.
func appendObject(dst []byte, members []member) []byte {
	slices.SortStableFunc(members, func(a, b member) int { return strings.Compare(a.key, b.key) })
	dst = append(dst, '{')
	first := true
	for i, m := range members {
		if i+1 < len(members) && members[i+1].key == m.key {
			continue
		}
		if !first {
			dst = append(dst, ',')
		}
		first = false
		dst = append(append(appendQuoted(dst, m.key), ':'), m.value...)
	}
	return append(dst, '}')
}

// appendJSON writes a value of any type as JSON.
func appendJSON(dst []byte, t sqltype.Type, v *Constant) []byte {
	if v.Null {
		return append(dst, "null"...)
	}
	switch k := t.Kind; {
	case k == sqltype.Boolean:
		return strconv.AppendBool(dst, v.Int != 0)
	case k.Integer():
		return strconv.AppendInt(dst, v.Int, 10)
	case k == sqltype.Decimal:
		return sqlvalue.AppendDecimal(dst, v.Wide, t.Scale)
	case k.Approximate() && !math.IsNaN(v.Real) && !math.IsInf(v.Real, 0):
		said := javaDouble(v.Real)
		if at := strings.IndexByte(said, 'E'); at >= 0 && said[at+1] != '-' {
			said = said[:at+1] + "+" + said[at+1:]
		}
		return append(dst, said...)
	case k == sqltype.Variant:
		return appendVariant(dst, v.Text)
	case k.Blob():
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), []byte(v.Text)), '"')
	case k == sqltype.Array:
		dst = append(dst, '[')
		for i := range v.Parts {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendJSON(dst, *t.Elem, &v.Parts[i])
		}
		return append(dst, ']')
	case k.Nested():
		var members []member
		for i := 0; i < len(v.Parts); i++ {
			var key string
			if k == sqltype.Row {
				key = t.Fields[i].Name
			} else {
				key = string(appendItem(nil, part(t, i), &v.Parts[i]))
				i++
			}
			members = append(members, member{key, string(appendJSON(nil, part(t, i), &v.Parts[i]))})
		}
		return appendObject(dst, members)
	}
	said := string(appendItem(nil, t, v))
	if t.Kind == sqltype.Timestamp || t.Kind == sqltype.TimestampLTZ {
		if said = strings.Replace(said, " ", "T", 1); strings.Contains(said, ".") {
			said = strings.TrimRight(strings.TrimRight(said, "0"), ".")
		}
		if t.Kind == sqltype.TimestampLTZ {
			said += "Z"
		}
	}
	return appendQuoted(dst, said)
}

// appendQuoted writes a JSON string with only the required escapes.
func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\n':
			dst = append(dst, `\n`...)
		case c == '\r':
			dst = append(dst, `\r`...)
		case c == '\t':
			dst = append(dst, `\t`...)
		case c == '\b':
			dst = append(dst, `\b`...)
		case c == '\f':
			dst = append(dst, `\f`...)
		case c < ' ':
			dst = fmt.Appendf(dst, `\u%04X`, c)
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}

// appendASCII writes a JSON string in which every non-ASCII character is escaped.
func appendASCII(dst []byte, s string) []byte {
	for _, r := range string(appendQuoted(nil, s)) {
		switch {
		case r == '/':
			dst = append(dst, `\/`...)
		case r < 0x80:
			dst = append(dst, byte(r))
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			dst = fmt.Appendf(dst, `\u%04x\u%04x`, high, low)
		default:
			dst = fmt.Appendf(dst, `\u%04x`, r)
		}
	}
	return dst
}
