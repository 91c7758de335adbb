package sqlvalue

import (
	"encoding/base64"
	"strconv"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// AppendKey appends a text that is equal for two values of a type exactly if they are not distinct. Operators use it as
// the key of a nested value, so it is stored and must never change. It is text so that tools can display it:
//
//	NULL                       null
//	boolean, integer, time     Value.Int in decimal
//	floating-point number      the shortest form of the canonical DOUBLE
//	decimal                    all digits of its scale
//	string, variant            in double quotes, with a backslash before each double quote and backslash
//	binary string              Base64 in double quotes
//	array, row, map, multiset  [part,part,...], with entries sorted by key
func AppendKey(dst []byte, t *sqltype.Type, v *Value) []byte {
	switch k := t.Kind; {
	case v.Null:
		return append(dst, "null"...)
	case k.Approximate():
		return strconv.AppendFloat(dst, CanonicalFloat(v.Real), 'g', -1, 64)
	case k == sqltype.Decimal:
		return AppendDecimal(dst, v.Wide, t.Scale)
	case k.Blob():
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), []byte(v.Text)), '"')
	case k.Text(), k == sqltype.Variant:
		dst = append(dst, '"')
		for _, c := range []byte(v.Text) {
			if c == '"' || c == '\\' {
				dst = append(dst, '\\')
			}
			dst = append(dst, c)
		}
		return append(dst, '"')
	case !k.Nested():
		return strconv.AppendInt(dst, v.Int, 10)
	}
	dst = append(dst, '[')
	parts := orderedParts(t, v.Parts)
	for i := range parts {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendKey(dst, PartType(t, i), &parts[i])
	}
	return append(dst, ']')
}
