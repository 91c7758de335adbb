package mysql

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// hasFractions reports whether a type contains numbers that MySQL's JSON parser can round.
func hasFractions(t *schema.Type) bool {
	return t.Kind == schema.Decimal || t.Kind == schema.Float64 || t.Elem != nil && hasFractions(t.Elem) ||
		slices.ContainsFunc(t.Fields, func(f schema.Field) bool { return hasFractions(&f.Type) })
}

// maxDecimalScale is the scale of the most precise DECIMAL.
const maxDecimalScale = 30

// hasDecimals reports whether a document is valid, all its numbers fit SQL literals, and MySQL's JSON parser would change
// the digits of one, such as 1.50.
func hasDecimals(document []byte) (found bool) {
	inString := false
	for i := 0; i < len(document); i++ {
		switch c := document[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case !inString && '0' <= c && c <= '9':
			number := document[i : len(document)-len(bytes.TrimLeft(document[i:], "0123456789.eE+-"))]
			if _, fraction, _ := bytes.Cut(number, []byte(".")); len(number) > maxDecimalDigits || len(fraction) > maxDecimalScale {
				return false
			}
			found, i = found || !bytes.ContainsAny(number, "eE") && !survivesParsing(string(number)), i+len(number)-1
		}
	}
	return found && json.Valid(document)
}

// survivesParsing reports whether an unsigned number without an exponent is the text of an integer or a double.
func survivesParsing(number string) bool {
	if !strings.Contains(number, ".") {
		_, err := strconv.ParseInt(number, 10, 64)
		return err == nil
	}
	value, _ := strconv.ParseFloat(number, 64)
	return strconv.FormatFloat(value, 'f', -1, 64) == strings.TrimSuffix(number, ".0")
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
