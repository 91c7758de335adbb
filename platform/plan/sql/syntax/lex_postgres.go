package syntax

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// nestedComment returns the length of the comment that s starts with, or 0 if the comment is unterminated.
func nestedComment(s string) int {
	depth := 0
	for i := 0; i+1 < len(s); i++ {
		switch s[i : i+2] {
		case "/*":
			depth, i = depth+1, i+1
		case "*/":
			if depth, i = depth-1, i+1; depth == 0 {
				return i + 1
			}
		}
	}
	return 0
}

var (
	parameterNumber = lazyregexp.New(`^\$\d+`)
	dollarTag       = lazyregexp.New(`^\$[\pL\p{Nd}_]*\$`)
)

const unterminatedQuote = "unterminated quoted string or identifier"

// postgresToken reads a token for which PostgreSQL has rules of its own. It returns false for any other token.
func (l *lexer) postgresToken() (token, bool) {
	from, rest := l.at, l.s[l.at:]
	var t token
	switch c := rest[0]; {
	case c == '\'':
		t = l.quote(from, c, text)
	case c == '"':
		t = l.quote(from, c, quoted)
	case (c == 'E' || c == 'e') && strings.HasPrefix(rest[1:], "'"):
		t = l.escapeString()
	case c == '$' && parameterNumber.MatchString(rest):
		l.at += len(parameterNumber.FindString(rest))
		t = l.token(parameter, from, l.s[from+1:l.at])
	case c == '$' && dollarTag.MatchString(rest):
		t = l.dollarQuoted(from, dollarTag.FindString(rest))
	case c == '$':
		t = l.reject(from, "$ must start a parameter number or a dollar-quoted string")
	case strings.HasPrefix(rest, "/*"):
		t = l.reject(from, "unterminated comment")
	case startsNumber(rest):
		t = l.number(from)
		if r, _ := utf8.DecodeRuneInString(l.s[l.at:]); r == '_' || unicode.IsLetter(r) { // 0x10 is not 0 AS x10
			t = l.reject(from, "trailing junk after numeric literal")
		}
	default:
		return t, false
	}
	if t.kind == broken {
		t = l.reject(from, unterminatedQuote)
	}
	return t, true
}

// reject returns a malformed token that extends to the end of the input.
func (l *lexer) reject(from int, message string) token {
	l.at = len(l.s)
	return l.token(malformed, from, message)
}

var (
	escapes       = map[byte]byte{'n': '\n', 't': '\t', 'r': '\r', 'b': '\b', 'f': '\f'}
	numericEscape = lazyregexp.New(`^(?:[0-7]{1,3}|x[[:xdigit:]]{1,2}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8})`)
)

// escapeString reads E'…'.
func (l *lexer) escapeString() token {
	from := l.at
	var b strings.Builder
	for l.at += 2; l.at < len(l.s); l.at++ {
		switch c := l.s[l.at]; {
		case c == '\'' && strings.HasPrefix(l.s[l.at+1:], "'"):
			b.WriteByte(c)
			l.at++
		case c == '\'':
			if l.at++; !utf8.ValidString(b.String()) || strings.ContainsAny(b.String(), "\x00\ufffd") {
				return l.reject(from, "invalid byte sequence for encoding UTF8")
			}
			return l.token(text, from, b.String())
		case c == '\\' && l.at+1 < len(l.s):
			l.at += unescape(&b, l.s[l.at+1:])
		default:
			b.WriteByte(c)
		}
	}
	return l.reject(from, unterminatedQuote)
}

// unescape writes the value of the escape sequence that s starts with, after its backslash, and returns its length.
func unescape(b *strings.Builder, s string) int {
	code := numericEscape.FindString(s)
	if code == "" {
		c, named := escapes[s[0]]
		if !named {
			c = s[0]
		}
		b.WriteByte(c)
		return 1
	}
	digits, base := code[1:], 16
	if s[0] <= '7' {
		digits, base = code, 8
	}
	n, _ := strconv.ParseUint(digits, base, 32) // the pattern admits only valid digits
	if s[0] == 'u' || s[0] == 'U' {
		b.WriteRune(rune(n))
	} else {
		b.WriteByte(byte(n))
	}
	return len(code)
}
