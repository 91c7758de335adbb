package mysql

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/charset"
)

// reader formats a column's binlog values as a SELECT returns them.
type reader struct {
	name     string
	kind     byte   // the binlog type, with ENUM and SET resolved
	meta     uint16 // the length or precision that belongs to kind
	scale    int    // of a DOUBLE; see fixedScale
	unsigned bool
	zerofill bool
	binary   bool
	latin1   bool
	ascii    bool
	ucs2     bool
	labels   []string // of an ENUM or a SET
	masked   []maskedLabel
	chars    *charset.Decoder // nil if strings are in UTF-8, or if only the server knows the character set
	// repertoire, if set, takes precedence over chars.
	repertoire repertoire
	mariaType  string // a key of mariaTypeBytes, or empty
}

// characterSets maps MySQL's names to the standard ones. Those that need no conversion map to "".
var characterSets = map[string]string{"": "", "utf8": "", "utf8mb3": "", "utf8mb4": "", "ascii": "", "binary": "", "ujis": "euc-jp", "eucjpms": "euc-jp", "cp932": "shift_jis", "greek": "iso-8859-7", "ucs2": "utf-16be", "utf16": "utf-16be"}

// checkCapturable rejects a column whose values cannot be read from the binlog.
func (c *column) checkCapturable() error {
	switch {
	case c.class == shapes:
		return connector.Permanentf(nil, "column %s has type %s, which cannot be read from the binlog as a string; declare the column as BYTES", c.name, c.full)
	case strings.HasSuffix(c.full, "COMPRESSED*/"):
		return connector.Permanentf(nil, "column %s has type %s, which cannot be read from the binlog; remove the column from the source, or change the column's type", c.name, c.full)
	case c.virtual:
		return connector.Permanentf(nil, "column %s is a virtual generated column, which cannot be read from the binlog; remove the column from the source", c.name)
	case c.chars == "utf32":
		return connector.Permanentf(nil, "column %s uses the character set utf32, which cannot be read from the binlog; remove the column from the source, or convert the column to utf8mb4", c.name)
	}
	return nil
}

// newReader returns a reader of a column's values. mapping is the repertoire of its character set, or nil.
func newReader(d *definition, kind byte, meta uint16, mapping repertoire) (*reader, error) {
	r := &reader{name: d.Name, repertoire: mapping, kind: kind, meta: meta, unsigned: strings.Contains(d.Type, "unsigned"), zerofill: isZerofill(d.Type), binary: d.Kind == "binary", latin1: d.Charset == "latin1", ascii: d.Charset == "ascii"}
	r.scale, r.ucs2 = fixedScale(d.Type), d.Charset == "ucs2"
	if mariaTypeBytes[d.Kind] > 0 {
		r.mariaType = d.Kind
	}
	if actual := byte(meta >> 8); kind == gomysql.MYSQL_TYPE_STRING && (actual == gomysql.MYSQL_TYPE_ENUM || actual == gomysql.MYSQL_TYPE_SET) {
		r.kind, r.labels = actual, labels(d.Type)
		r.masked = maskedLabels(r.labels, d.Charset)
	}
	name, known := characterSets[d.Charset]
	if !known {
		name = d.Charset
	}
	if name == "" {
		return r, nil
	}
	if decoder, err := charset.NewDecoder(name); err == nil {
		r.chars = decoder
	} else if mapping == nil {
		return nil, connector.Permanentf(err, "column %s uses the character set %s in the binlog, but not in the table's current definition; take a new snapshot with --backfill", d.Name, d.Charset)
	}
	return r, nil
}

// append appends a non-NULL value as go-mysql has decoded it.
func (r *reader) append(dst []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case int8:
		return r.integer(dst, int64(v), 8), nil
	case int16:
		return r.integer(dst, int64(v), 16), nil
	case int32:
		if r.kind == gomysql.MYSQL_TYPE_INT24 {
			return r.integer(dst, int64(v), 24), nil
		}
		return r.integer(dst, int64(v), 32), nil
	case int64:
		return r.long(dst, v)
	case int: // YEAR
		return strconv.AppendInt(dst, int64(v), 10), nil
	case float32:
		return strconv.AppendFloat(dst, float64(v), 'g', -1, 64), nil
	case float64:
		return strconv.AppendFloat(dst, displayed(v, r.scale), 'g', -1, 64), nil
	case []byte:
		if r.kind == gomysql.MYSQL_TYPE_JSON { // an empty value, which MySQL reads as null
			return append(dst, "null"...), nil
		}
		return r.convert(append(dst, v...), len(dst))
	case string:
		return r.string(dst, v)
	}
	return dst, fmt.Errorf("binlog type %d is not supported", r.kind)
}

func (r *reader) integer(dst []byte, n int64, bits int) []byte {
	if r.unsigned {
		return strconv.AppendUint(dst, uint64(n)<<(64-bits)>>(64-bits), 10)
	}
	return strconv.AppendInt(dst, n, 10)
}

var errLabel = errors.New("the value is not a known ENUM or SET label; the table was altered, but the change was not recorded in the binlog")

func (r *reader) long(dst []byte, n int64) ([]byte, error) {
	switch r.kind {
	case gomysql.MYSQL_TYPE_BIT:
		return strconv.AppendUint(dst, uint64(n), 10), nil
	case gomysql.MYSQL_TYPE_ENUM:
		if n > int64(len(r.labels)) {
			return dst, errLabel
		}
		if n > 0 {
			dst = append(dst, r.labels[n-1]...)
		}
		return dst, nil
	case gomysql.MYSQL_TYPE_SET:
		if uint64(n)>>len(r.labels) != 0 {
			return dst, errLabel
		}
		from := len(dst)
		for i, label := range r.labels {
			if n>>i&1 == 0 {
				continue
			}
			if len(dst) > from {
				dst = append(dst, ',')
			}
			dst = append(dst, label...)
		}
		return dst, nil
	}
	return r.integer(dst, n, 64), nil
}

func (r *reader) string(dst []byte, s string) ([]byte, error) {
	switch r.kind {
	case gomysql.MYSQL_TYPE_JSON:
		return appendJSON(dst, s), nil
	case gomysql.MYSQL_TYPE_NEWDECIMAL:
		if whole, _, _ := strings.Cut(s, "."); r.zerofill {
			precision, scale := int(r.meta>>8), int(r.meta&0xff)
			dst = append(dst, strings.Repeat("0", max(precision-scale-len(whole), 0))...)
		}
	case gomysql.MYSQL_TYPE_TIMESTAMP2: // go-mysql returns the first second of 1970, which MariaDB can store, as a zero date
		if clock, zeroDate := strings.CutPrefix(s, "0000-00-00"); zeroDate && strings.ContainsAny(clock, "123456789") {
			s = "1970-01-01" + clock
		}
	case gomysql.MYSQL_TYPE_TIME2: // go-mysql omits a fraction of zero
		if dst = append(dst, s...); r.meta > 0 && !strings.Contains(s, ".") {
			dst = append(dst, ".000000"[:1+min(r.meta, 6)]...)
		}
		return dst, nil
	case gomysql.MYSQL_TYPE_STRING, gomysql.MYSQL_TYPE_VARCHAR, gomysql.MYSQL_TYPE_VAR_STRING:
		if r.mariaType != "" {
			return appendMariaType(dst, r.mariaType, s)
		}
		if r.binary && r.kind == gomysql.MYSQL_TYPE_STRING { // the binlog omits the trailing zeros of BINARY
			return append(append(dst, s...), make([]byte, max(int(r.meta&0xff)-len(s), 0))...), nil
		}
		return r.convert(append(dst, s...), len(dst))
	}
	return append(dst, s...), nil
}

// convert converts the bytes of dst after from to UTF-8.
func (r *reader) convert(dst []byte, from int) ([]byte, error) {
	if r.ascii { // the server stores other bytes too, and returns a question mark for each
		for i := from; i < len(dst); i++ {
			if dst[i] >= utf8.RuneSelf {
				dst[i] = '?'
			}
		}
	}
	if r.chars == nil && r.repertoire == nil {
		return dst, nil
	}
	if r.latin1 {
		return appendLatin1(dst[:from], string(dst[from:])), nil
	}
	if r.ucs2 {
		return appendUCS2(dst[:from], string(dst[from:])), nil
	}
	text, rest := r.repertoire.decode(nil, dst[from:])
	for len(rest) >= maxCharacterBytes && r.repertoire != nil && r.chars != nil { // a repertoire has no supplementary characters
		character, err := r.chars.UTF8(rest[:maxCharacterBytes])
		if c, size := utf8.DecodeRune(character); err != nil || c <= 0xffff || size != len(character) {
			break
		}
		text, rest = r.repertoire.decode(append(text, character...), rest[maxCharacterBytes:])
	}
	if len(rest) == 0 {
		return append(dst[:from], text...), nil
	}
	if r.chars == nil {
		return dst[:from], errors.New("the value is not valid in the column's character set")
	}
	text, err := r.chars.UTF8(dst[from:])
	return append(dst[:from], text...), err
}

// htmlEscapes are the escapes that go-mysql adds to JSON strings and MySQL does not.
var htmlEscapes = map[string]string{`\u003c`: "<", `\u003e`: ">", `\u0026`: "&", `\u2028`: "\u2028", `\u2029`: "\u2029"}

// appendJSON appends go-mysql's compact JSON with the spacing and escaping that MySQL uses.
func appendJSON(dst []byte, compact string) []byte {
	inString := false
	for i := 0; i < len(compact); i++ {
		c := compact[i]
		if c == '\\' {
			if plain, ok := htmlEscapes[compact[i:min(i+6, len(compact))]]; ok {
				dst, i = append(dst, plain...), i+5
			} else {
				dst, i = append(dst, compact[i:min(i+2, len(compact))]...), i+1
			}
			continue
		}
		inString = inString != (c == '"')
		if dst = append(dst, c); !inString && (c == ',' || c == ':') {
			dst = append(dst, ' ')
		}
	}
	return dst
}
