// Package charset converts text files to UTF-8. A byte order mark identifies the encoding. Any
// other encoding must be specified, because guessing a code page silently corrupts characters.
package charset

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 is the default encoding.
const UTF8 = "utf-8"

// known is an encoding and its common names.
type known struct {
	name   string
	others []string // as normalized by plain
	// form is nil for UTF-8.
	form encoding.Encoding
}

// encodings lists an encoding for each system that still writes code pages. Latin-1 is read as Windows-1252, as in browsers: it has the
// same letters, and printable characters where the standard has control characters.
var encodings = []known{
	{UTF8, []string{"utf8", "65001"}, nil},
	{"utf-16le", []string{"utf16le", "utf16", "unicode", "ucs2"}, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)},
	{"utf-16be", []string{"utf16be"}, unicode.UTF16(unicode.BigEndian, unicode.UseBOM)},
	{"windows-1250", []string{"1250"}, charmap.Windows1250},
	{"windows-1251", []string{"1251"}, charmap.Windows1251},
	{"windows-1252", []string{"1252", "ansi", "latin1", "iso88591", "88591"}, charmap.Windows1252},
	{"windows-1253", []string{"1253"}, charmap.Windows1253},
	{"windows-1254", []string{"1254", "latin5", "iso88599"}, charmap.Windows1254},
	{"windows-1255", []string{"1255"}, charmap.Windows1255},
	{"windows-1256", []string{"1256"}, charmap.Windows1256},
	{"windows-1257", []string{"1257"}, charmap.Windows1257},
	{"windows-1258", []string{"1258"}, charmap.Windows1258},
	{"windows-874", []string{"874", "tis620"}, charmap.Windows874},
	{"iso-8859-2", []string{"iso88592", "latin2"}, charmap.ISO8859_2},
	{"iso-8859-5", []string{"iso88595"}, charmap.ISO8859_5},
	{"iso-8859-7", []string{"iso88597"}, charmap.ISO8859_7},
	{"iso-8859-15", []string{"iso885915", "latin9"}, charmap.ISO8859_15},
	{"ibm437", []string{"437"}, charmap.CodePage437},
	{"ibm850", []string{"850"}, charmap.CodePage850},
	{"ibm852", []string{"852"}, charmap.CodePage852},
	{"ibm866", []string{"866"}, charmap.CodePage866},
	{"koi8-r", []string{"koi8r"}, charmap.KOI8R},
	{"koi8-u", []string{"koi8u"}, charmap.KOI8U},
	{"macintosh", []string{"macroman"}, charmap.Macintosh},
	{"shift_jis", []string{"shiftjis", "sjis", "932", "31j"}, japanese.ShiftJIS},
	{"euc-jp", []string{"eucjp"}, japanese.EUCJP},
	{"euc-kr", []string{"euckr", "949", "ksc5601"}, korean.EUCKR},
	{"gb18030", []string{"gbk", "936", "gb2312"}, simplifiedchinese.GB18030},
	{"big5", []string{"950"}, traditionalchinese.Big5},
}

// Names returns the supported encodings, for errors and help.
func Names() []string {
	names := make([]string, len(encodings))
	for i := range encodings {
		names[i] = encodings[i].name
	}
	return names
}

// Check rejects an unknown encoding. An empty name is valid.
func Check(name string) error {
	_, err := find(name)
	return err
}

// Decoder converts complete texts. It is not safe for concurrent use.
type Decoder struct {
	decoder *encoding.Decoder // nil if they are in UTF-8
	room    []byte
}

// NewDecoder returns a decoder of an encoding.
func NewDecoder(name string) (*Decoder, error) {
	k, err := find(name)
	if err != nil || k.form == nil {
		return &Decoder{}, err
	}
	return &Decoder{decoder: k.form.NewDecoder()}, nil
}

// UTF8 converts a text to UTF-8. The result is valid until the next call, and is nil for nil.
func (d *Decoder) UTF8(text []byte) ([]byte, error) {
	if d.decoder == nil || text == nil {
		return text, nil
	}
	d.decoder.Reset()
	out, _, err := transform.Append(d.decoder, d.room[:0], text)
	d.room = out
	return out, err
}

func find(name string) (*known, error) {
	p := plain(name)
	if p == "" && name == "" {
		return &encodings[0], nil
	}
	for i := range encodings {
		if plain(encodings[i].name) == p || slices.Contains(encodings[i].others, p) {
			return &encodings[i], nil
		}
	}
	return nil, fmt.Errorf("unknown encoding %q: supported encodings are %s", name, strings.Join(Names(), ", "))
}

// plain normalizes the spelling of a name, so that CP-1252, windows_1252 and 1252 are equal.
func plain(name string) string {
	name = strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || r == ' ' || r == ':' {
			return -1
		}
		return r
	}, strings.ToLower(name))
	for _, before := range []string{"windows", "codepage", "cp", "ibm", "ms"} {
		if rest, ok := strings.CutPrefix(name, before); ok && rest != "" && rest[0] >= '0' && rest[0] <= '9' {
			return rest
		}
	}
	return name
}
