package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// repertoire maps the byte sequences of a character set to the UTF-8 that the server returns for them. MySQL's tables
// differ from the standard ones in a few characters, and a binlog value must equal the one in a snapshot.
type repertoire map[string]string

// maxCharacterBytes is the longest character in any of MySQL's character sets.
const maxCharacterBytes = 4

// standardCharsets are the character sets that need no repertoire, because their decoders agree with the server.
var standardCharsets = []string{"", "utf8", "utf8mb3", "utf8mb4", "ascii", "binary", "latin1", "ucs2", "utf16", "utf16le"}

// loadRepertoire asks the server how it encodes the Basic Multilingual Plane in a character set, and how it decodes the
// other characters of that set.
func (m *master) loadRepertoire(ctx context.Context, c *conn, charset string) error {
	if slices.Contains(standardCharsets, charset) || m.repertoires[charset] != nil {
		return nil
	}
	var all []byte
	for r := rune(' '); r <= 0xffff; r++ {
		if utf8.ValidRune(r) {
			all = append(utf8.AppendRune(all, r), '\n')
		}
	}
	rows, err := c.all(ctx, fmt.Sprintf("SELECT CAST(s AS BINARY), CAST(CONVERT(s USING utf8mb4) AS BINARY) FROM (SELECT CONVERT(_utf8mb4 X'%x' USING %s) AS s) AS t", all, quote(charset)))
	if err != nil {
		return err
	}
	encoded, decoded := strings.Split(string(rows[0][0]), "\n"), strings.Split(string(rows[0][1]), "\n")
	known := repertoire{}
	for i := range min(len(encoded), len(decoded)) {
		known[encoded[i]] = decoded[i]
	}
	for control := range ' ' {
		known[string(control)] = string(control)
	}
	if rows, err = c.all(ctx, decodingQuery(charset)); err != nil {
		return err
	}
	for _, row := range rows {
		known[string(row[0])] = string(row[1])
	}
	m.repertoires[charset] = known
	return nil
}

// decodingQuery returns a query for the valid characters of up to three bytes and their UTF-8. It finds those that no
// code point encodes to, such as the byte 5C in sjis, and duplicates.
func decodingQuery(charset string) string {
	literals := func(prefix string, from, to int) (selects []string) {
		for b := from; b <= to; b++ {
			selects = append(selects, fmt.Sprintf("SELECT X'%s%02x' AS b", prefix, b))
		}
		return selects
	}
	leads := slices.Concat([]string{"SELECT X'' AS b"}, literals("", 0x81, 0xfe), literals("8f", 0xa1, 0xfe))
	const bytes = "CONCAT(leading_bytes.b, last_byte.b)"
	character := fmt.Sprintf("CONVERT(%s USING %s)", bytes, quote(charset))
	return fmt.Sprintf("SELECT %[1]s, CAST(CONVERT(%[2]s USING utf8mb4) AS BINARY) FROM (%[3]s) AS leading_bytes, (%[4]s) AS last_byte "+
		"WHERE CHAR_LENGTH(%[2]s) = 1 AND CAST(%[2]s AS BINARY) = %[1]s",
		bytes, character, strings.Join(leads, " UNION ALL "), strings.Join(literals("", ' ', 0xff), " UNION ALL "))
}

// decode appends a value to text as UTF-8. It stops at a character that the repertoire lacks, and returns the rest of the value.
func (r repertoire) decode(text, value []byte) (decoded, rest []byte) {
	for len(value) > 0 {
		size := 1
		for ; size <= min(len(value), maxCharacterBytes) && r[string(value[:size])] == ""; size++ {
		}
		if size > min(len(value), maxCharacterBytes) {
			break
		}
		text, value = append(text, r[string(value[:size])]...), value[size:]
	}
	return text, value
}

// appendLatin1 converts MySQL's latin1 to UTF-8. It is Windows-1252 with control characters for the five unassigned bytes.
func appendLatin1(dst []byte, value string) []byte {
	for i := range len(value) {
		r := charmap.Windows1252.DecodeByte(value[i])
		if r == utf8.RuneError {
			r = rune(value[i])
		}
		dst = utf8.AppendRune(dst, r)
	}
	return dst
}

// appendUCS2 converts ucs2 as the server does, which encodes each surrogate like a character. That is not valid UTF-8.
func appendUCS2(dst []byte, value string) []byte {
	for ; len(value) >= 2; value = value[2:] {
		if r := rune(value[0])<<8 | rune(value[1]); utf8.ValidRune(r) {
			dst = utf8.AppendRune(dst, r)
		} else {
			dst = append(dst, 0xe0|byte(r>>12), 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f)
		}
	}
	return dst
}
