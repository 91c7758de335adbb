package expr

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// encodings returns the functions that encode and decode strings.
func encodings() []Function {
	return []Function{
		{Name: "TO_BASE64", Args: "text", Doc: "Encodes the string as Base64.", Example: "TO_BASE64('hello')", Answer: "aGVsbG8=", least: 1, most: 1, bind: bytesOrText(text),
			run: textOf(func(dst []byte, _ *unit, i int32, a []*Vector) []byte {
				return base64.StdEncoding.AppendEncode(dst, []byte(a[0].Texts[i]))
			})},
		{Name: "FROM_BASE64", Args: "text", Doc: "Decodes a Base64 string.", Example: "FROM_BASE64('aGVsbG8=')", Answer: "hello", least: 1, most: 1, bind: gives(text, text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(a[0].Texts[i], "="))
				if u.out.Texts[i] = string(b); err != nil {
					e.fail(i, "invalid Base64 string %q", clipped(a[0].Texts[i]))
					u.null(e, i)
				}
			})},
		digest("MD5", "MD5('')", "d41d8cd98f00b204e9800998ecf8427e", md5.New),
		digest("SHA1", "LEFT(SHA1(''), 8)", "da39a3ee", sha1.New),
		digest("SHA224", "LEFT(SHA224(''), 8)", "d14a028c", sha256.New224),
		digest("SHA256", "LEFT(SHA256(''), 8)", "e3b0c442", sha256.New),
		digest("SHA384", "LEFT(SHA384(''), 8)", "38b060a7", sha512.New384),
		digest("SHA512", "LEFT(SHA512(''), 8)", "cf83e135", sha512.New),
		{Name: "SHA2", Args: "text, bits", Doc: "Returns the SHA-2 hash as a lowercase hexadecimal string. The hash length must be 224, 256, 384 or 512 bits.", Example: "LEFT(SHA2('', 256), 8)", Answer: "e3b0c442", least: 2, most: 2,
			bind: gives(sqltype.Type{Kind: sqltype.Varchar, Precision: 128}, text, integer), run: byRow(sha2)},
		{Name: "HEX", Args: "number|text", Doc: "Converts an integer or a string to an uppercase hexadecimal string.", Example: "HEX('az')", Answer: "617A", least: 1, most: 1,
			bind: func(b *binding) (sqltype.Type, error) {
				if b.args[0].Type.Kind.Integer() {
					return text.Or(b.nullable()), nil
				}
				return text.Or(b.nullable()), b.want(0, text)
			},
			run: textOf(func(dst []byte, u *unit, i int32, a []*Vector) []byte {
				if u.args[0].storage == inInts {
					return fmt.Appendf(dst, "%X", uint64(a[0].Ints[i]))
				}
				return fmt.Appendf(dst, "%X", a[0].Texts[i])
			})},
		{Name: "UNHEX", Args: "text", Doc: "Converts a hexadecimal string to bytes. Returns NULL for invalid input.", Example: "CAST(UNHEX('61') AS STRING)", Answer: "a", least: 1, most: 1, bind: gives(sqltype.Bytes().Null(), text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				s := a[0].Texts[i]
				if len(s)%2 == 1 {
					s = "0" + s
				}
				b, err := hex.DecodeString(s)
				if u.out.Texts[i] = string(b); err != nil {
					u.null(e, i)
				}
			})},
		{Name: "BIN", Args: "number", Doc: "Returns the binary representation of an integer.", Example: "BIN(10)", Answer: "1010", least: 1, most: 1, bind: func(b *binding) (sqltype.Type, error) {
			if k := b.args[0].Type.Kind; !k.Integer() && k != sqltype.Null {
				return text, fmt.Errorf("BIN requires an integer, got %s", b.args[0].Type.Plain())
			}
			return gives(text, long)(b)
		},
			run: textOf(func(dst []byte, _ *unit, i int32, a []*Vector) []byte {
				return strconv.AppendUint(dst, uint64(a[0].Ints[i]), 2)
			})},
		{Name: "URL_ENCODE", Args: "text", Doc: "Encodes the string for use in a URL query.", Example: "URL_ENCODE('a b&c')", Answer: "a+b%26c", least: 1, most: 1, bind: gives(text.Null(), text),
			run: mapped(func(s string) string { return strings.NewReplacer("%2A", "*", "~", "%7E").Replace(url.QueryEscape(s)) })},
		{Name: "URL_DECODE", Args: "text", Doc: "Decodes a URL-encoded string. Returns NULL for invalid input.", Example: "URL_DECODE('a+b%26c')", Answer: "a b&c", least: 1, most: 1, bind: gives(text.Null(), text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				s, err := url.QueryUnescape(a[0].Texts[i])
				if u.out.Texts[i] = validText(s); err != nil {
					u.null(e, i)
				}
			})},
		{Name: "PARSE_URL", Args: "url, part[, key]", Doc: "Returns a part of a URL: HOST, PATH, QUERY, REF, PROTOCOL, FILE, AUTHORITY or USERINFO. If the part is QUERY and a key is given, " +
			"returns the value of that query parameter.", Example: "PARSE_URL('http://example.com/a?k=1', 'QUERY', 'k')", Answer: "1",
			least: 2, most: 3, bind: gives(text.Null(), text), run: byRow(urlPart)},
		{Name: "ENCODE", Args: "text, charset", Doc: "Encodes the string as UTF-8, UTF-16, UTF-16BE, UTF-16LE, ISO-8859-1 or US-ASCII.", Example: "HEX(CAST(ENCODE('a', 'UTF-16BE') AS STRING))", Answer: "0061", least: 2, most: 2,
			bind: gives(sqltype.Bytes(), text), run: byRow(encode)},
		{Name: "DECODE", Args: "bytes, charset", Doc: "Decodes bytes into a string using the given character set.", Example: "DECODE(X'E9', 'ISO-8859-1')", Answer: "é", least: 2, most: 2, bind: gives(text, sqltype.Bytes(), text), run: byRow(decode)},
	}
}

// digest defines a function that returns a hexadecimal hash.
func digest(name, example, answer string, make func() hash.Hash) Function {
	return Function{Name: name, Args: "text", Doc: "Returns the " + name + " hash as a lowercase hexadecimal string.", Example: example, Answer: answer, least: 1, most: 1,
		bind: bytesOrText(sqltype.Type{Kind: sqltype.Char, Precision: 2 * make().Size()}),
		run: textOf(func(dst []byte, _ *unit, i int32, a []*Vector) []byte {
			return appendDigest(dst, make(), a[0].Texts[i])
		})}
}

func appendDigest(dst []byte, h hash.Hash, s string) []byte {
	h.Write([]byte(s))
	return hex.AppendEncode(dst, h.Sum(nil))
}

// sha2Hashes contains the SHA-2 hashes by their length in bits.
var sha2Hashes = map[int64]func() hash.Hash{224: sha256.New224, 256: sha256.New, 384: sha512.New384, 512: sha512.New}

func sha2(e *Eval, u *unit, i int32, a []*Vector) {
	make := sha2Hashes[a[1].Ints[i]]
	if make == nil {
		e.fail(i, "SHA2 requires a length of 224, 256, 384 or 512 bits, got %d", a[1].Ints[i])
		u.null(e, i)
		return
	}
	start := len(e.bytes)
	e.bytes = appendDigest(e.bytes, make(), a[0].Texts[i])
	u.out.Texts[i] = e.keepText(start)
}

func encode(e *Eval, u *unit, i int32, a []*Vector) {
	s := a[0].Texts[i]
	var out []byte
	switch set := strings.ToUpper(a[1].Texts[i]); set {
	case "UTF-8":
		out = []byte(s)
	case "US-ASCII", "ISO-8859-1":
		limit := rune(0x80)
		if set == "ISO-8859-1" {
			limit = 0x100
		}
		for _, r := range s {
			if r >= limit {
				r = '?'
			}
			out = append(out, byte(r))
		}
	case "UTF-16", "UTF-16BE", "UTF-16LE":
		if set == "UTF-16" && s != "" {
			out = append(out, 0xfe, 0xff)
		}
		for _, c := range utf16.Encode([]rune(s)) {
			if set == "UTF-16LE" {
				out = binary.LittleEndian.AppendUint16(out, c)
			} else {
				out = binary.BigEndian.AppendUint16(out, c)
			}
		}
	default:
		e.fail(i, "unsupported character set %q; use UTF-8, UTF-16, UTF-16BE, UTF-16LE, ISO-8859-1 or US-ASCII", clipped(a[1].Texts[i]))
		u.null(e, i)
		return
	}
	u.out.Texts[i] = string(out)
}

func decode(e *Eval, u *unit, i int32, a []*Vector) {
	b := a[0].Texts[i]
	var out []byte
	switch set := strings.ToUpper(a[1].Texts[i]); set {
	case "UTF-8":
		out = []byte(validText(b))
	case "US-ASCII", "ISO-8859-1":
		for _, c := range []byte(b) {
			r := rune(c)
			if set == "US-ASCII" && c >= 0x80 {
				r = utf8.RuneError
			}
			out = utf8.AppendRune(out, r)
		}
	case "UTF-16", "UTF-16BE", "UTF-16LE":
		little := set == "UTF-16LE" || set == "UTF-16" && strings.HasPrefix(b, "\xff\xfe")
		if set == "UTF-16" {
			b = strings.TrimPrefix(strings.TrimPrefix(b, "\xff\xfe"), "\xfe\xff")
		}
		var codes []uint16
		for ; len(b) > 1; b = b[2:] {
			if little {
				codes = append(codes, binary.LittleEndian.Uint16([]byte(b[:2])))
			} else {
				codes = append(codes, binary.BigEndian.Uint16([]byte(b[:2])))
			}
		}
		if len(b) == 1 {
			codes = append(codes, utf8.RuneError)
		}
		out = []byte(string(utf16.Decode(codes)))
	default:
		e.fail(i, "unsupported character set %q; use UTF-8, UTF-16, UTF-16BE, UTF-16LE, ISO-8859-1 or US-ASCII", clipped(a[1].Texts[i]))
		u.null(e, i)
		return
	}
	u.out.Texts[i] = string(out)
}
