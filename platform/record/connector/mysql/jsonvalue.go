package mysql

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

// hasFractions reports whether a type contains numbers that MySQL's JSON parser can round.
func hasFractions(t *schema.Type) bool {
	return t.Kind == schema.Decimal || t.Kind == schema.Float64 || t.Elem != nil && hasFractions(t.Elem) ||
		slices.ContainsFunc(t.Fields, func(f schema.Field) bool { return hasFractions(&f.Type) })
}

// appendJSONConstructor appends an expression that builds a JSON document. Its numbers are SQL literals, which stay exact.
func appendJSONConstructor(dst, document []byte) []byte {
	for i := 0; i < len(document); i++ {
		switch c := document[i]; c {
		case '[':
			dst = append(dst, "JSON_ARRAY("...)
		case '{':
			dst = append(dst, "JSON_OBJECT("...)
		case ']', '}':
			dst = append(dst, ')')
		case ':':
			dst = append(dst, ',')
		case '"':
			start := i
			for i++; document[i] != '"'; i++ {
				if document[i] == '\\' {
					i++
				}
			}
			if text := document[start+1 : i]; bytes.IndexByte(text, '\\') < 0 {
				dst = quoted(dst, func(dst []byte) []byte { return append(dst, text...) })
			} else {
				dst = append(quoted(append(dst, "JSON_UNQUOTE("...), func(dst []byte) []byte { return append(dst, document[start:i+1]...) }), ')')
			}
		default:
			dst = append(dst, c)
		}
	}
	return dst
}
