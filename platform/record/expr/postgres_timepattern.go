package expr

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// maxPatternBytes limits a pattern of to_char, to_date and to_timestamp.
const maxPatternBytes = 1000

var errPatternLength = fmt.Errorf("the pattern exceeds the limit of %d bytes", maxPatternBytes)

// pgTimeField is a field of a date and time pattern, or literal text.
type pgTimeField struct {
	name    string // in uppercase; empty for literal text
	written string
	compact bool   // FM: no padding
	ordinal string // TH or th
}

// pgTimeFieldNames lists all of PostgreSQL's fields, each before its prefixes, so that none is mistaken for literal text.
const pgTimeFieldNames = `A\.D\.|A\.M\.|AD|AM|B\.C\.|BC|CC|DAY|DDD|DD|DY|D|FF[1-6]|FX|HH24|HH12|HH|IDDD|ID|IW|IYYY|IYY|IY|I|J|MI|MM|MONTH|MON|MS|OF|` +
	`P\.M\.|PM|Q|RM|SSSSS|SSSS|SS|TZH|TZM|TZ|US|WW|W|Y,YYY|YYYY|YYY|YY|Y`

var pgTimeFieldSyntax = lazyregexp.New(`^(FM|fm|TM|tm)?(?:(Day|Dy|Month|Mon|` + pgTimeFieldNames + `|` + strings.ToLower(pgTimeFieldNames) + `)(TH|th|SP)?)?`)

func parseTimePattern(pattern string) (fields []pgTimeField, _ error) {
	if len(pattern) > maxPatternBytes {
		return nil, errPatternLength
	}
	for rest := pattern; rest != ""; {
		m := pgTimeFieldSyntax.FindStringSubmatch(rest)
		if strings.EqualFold(m[1], "TM") || m[3] == "SP" {
			return nil, unsupportedField(m[0])
		}
		f := pgTimeField{name: strings.ToUpper(m[2]), written: m[2], compact: m[1] != "", ordinal: m[3]}
		if rest = rest[len(m[0]):]; f.name == "" {
			f.written, rest = cutPatternLiteral(rest)
		}
		fields = append(fields, f)
	}
	return fields, nil
}

func unsupportedField(field string) error {
	return fmt.Errorf("the pattern field %q is not supported; put literal text in double quotes", field)
}

// cutPatternLiteral reads one character, or text in double quotes.
func cutPatternLiteral(s string) (literal, rest string) {
	if rest, ok := strings.CutPrefix(s, `\"`); ok {
		return `"`, rest
	}
	if !strings.HasPrefix(s, `"`) {
		_, size := utf8.DecodeRuneInString(s)
		return s[:size], s[size:]
	}
	var out []byte
	for s = s[1:]; s != "" && s[0] != '"'; s = s[1:] {
		if s[0] == '\\' && len(s) > 1 {
			s = s[1:]
		}
		out = append(out, s[0])
	}
	return string(out), strings.TrimPrefix(s, `"`)
}

// timePattern parses a pattern, unless the previous row had the same one.
func (c *pgCall) timePattern(pattern string) ([]pgTimeField, error) {
	if pattern != c.fieldsOf {
		fields, err := parseTimePattern(strings.Clone(pattern))
		if err != nil {
			return nil, err
		}
		c.fields, c.fieldsOf = fields, strings.Clone(pattern)
	}
	return c.fields, nil
}
