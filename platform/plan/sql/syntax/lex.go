// Package syntax parses the SQL of Flink and of PostgreSQL into the same syntax trees, with source
// positions. It does not resolve names or types.
package syntax

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// Span is a byte range of the source.
type Span struct{ From, To int }

// At returns the span, for the nodes that embed one.
func (s Span) At() Span { return s }

func (s Span) to(end Span) Span { return Span{s.From, end.To} }

type tokenKind uint8

const (
	atEnd  tokenKind = iota
	word             // a bare name or a keyword
	quoted           // a name in backquotes, or in PostgreSQL's double quotes
	number
	text
	hexText   // X'…'
	parameter // PostgreSQL's $1
	symbol
	broken    // an invalid character or an unterminated token
	malformed // invalid in PostgreSQL wherever it occurs; the text is the error message
)

type token struct {
	Span
	kind  tokenKind
	text  string // a name or string without its quotes; otherwise the source text
	upper string // of a word
}

// minTokens is the room for the tokens of a script other than its lists.
const minTokens = 32

// lex splits a script into tokens. The last token marks the end.
func lex(s string, d Dialect) []token { return (&lexer{s: s, dialect: d}).rest() }

// rest returns the remaining tokens.
func (l *lexer) rest() []token {
	// Only lists make a script long, and growing the slice would take most of the time to read them.
	l.tokens = make([]token, 0, min(2*strings.Count(l.s[l.at:], ","), 4*MaxInValues)+minTokens)
	for {
		l.blanks()
		t := l.next()
		l.tokens = append(l.tokens, t)
		if t.kind == atEnd {
			return l.tokens
		}
	}
}

type lexer struct {
	s         string
	dialect   Dialect
	at        int
	hint      bool // in a hint, which ends as a comment does
	inComment bool // a comment is not terminated
	tokens    []token
}

// blanks skips white space and comments.
func (l *lexer) blanks() {
	for l.at < len(l.s) {
		rest := l.s[l.at:]
		r, size := utf8.DecodeRuneInString(rest)
		switch {
		case unicode.IsSpace(r), r == '\uFEFF':
			l.at += size
		case strings.HasPrefix(rest, "--"), strings.HasPrefix(rest, "//") && l.dialect == Flink:
			if end := strings.IndexByte(rest, '\n'); end >= 0 {
				l.at += end
			} else {
				l.at = len(l.s)
			}
		case strings.HasPrefix(rest, "/*") && l.dialect == PostgreSQL: // which has no hints
			length := nestedComment(rest)
			if length == 0 {
				return
			}
			l.at += length
		case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*+"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				l.inComment = true
				return // the following tokens report it
			}
			l.at += end + 4
		default:
			return
		}
	}
}

func (l *lexer) token(kind tokenKind, from int, text string) token {
	return token{Span: Span{from, l.at}, kind: kind, text: text}
}

func (l *lexer) next() token {
	from := l.at
	if from >= len(l.s) {
		return l.token(atEnd, from, "")
	}
	rest := l.s[from:]
	if l.dialect == PostgreSQL {
		if t, ok := l.postgresToken(); ok {
			return t
		}
	}
	switch c := rest[0]; {
	case c == '\'':
		return l.quote(from, '\'', text)
	case c == '$' && dollarQuote.MatchString(rest):
		return l.dollarQuoted(from, dollarQuote.FindString(rest))
	case c == '`':
		return l.quote(from, c, quoted)
	case c == '"':
		t := l.quote(from, c, quoted)
		t.kind, t.text = broken, string(c)
		return t
	case (c == 'X' || c == 'x') && strings.HasPrefix(rest[1:], "'") && l.dialect == Flink:
		l.at++
		return l.quote(from, '\'', hexText)
	case (c == 'U' || c == 'u') && strings.HasPrefix(rest[1:], "&'") && l.dialect == Flink:
		l.at += 2
		t := l.quote(from, '\'', text)
		t.text, t.kind = codePoints(t.text, t.kind)
		return t
	case startsNumber(rest):
		return l.number(from)
	}
	if r, _ := utf8.DecodeRuneInString(rest); r == '_' || unicode.IsLetter(r) {
		end := strings.IndexFunc(rest, func(r rune) bool { return r != '_' && r != '$' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		if end < 0 {
			end = len(rest)
		}
		l.at += end
		t := l.token(word, from, rest[:end])
		t.upper = strings.ToUpper(t.text)
		return t
	}
	if mark := "/*+"; strings.HasPrefix(rest, mark) {
		l.at, l.hint = l.at+len(mark), true
		return l.token(symbol, from, mark)
	}
	if mark := "*/"; l.hint && strings.HasPrefix(rest, mark) {
		l.at, l.hint = l.at+len(mark), false
		return l.token(symbol, from, mark)
	}
	for _, s := range grammars[l.dialect].symbols {
		if strings.HasPrefix(rest, s) {
			l.at += len(s)
			return l.token(symbol, from, s)
		}
	}
	r, size := utf8.DecodeRuneInString(rest)
	l.at += size
	if strings.ContainsRune("()[]{},;.+-*/%=<>?:|&@$^!~", r) {
		return l.token(symbol, from, rest[:size])
	}
	return l.token(broken, from, rest[:size])
}

// quote reads up to the closing quote. A doubled quote is an escape.
func (l *lexer) quote(from int, mark byte, kind tokenKind) token {
	l.at++
	var b strings.Builder
	for l.at < len(l.s) {
		end := strings.IndexByte(l.s[l.at:], mark)
		if end < 0 {
			break
		}
		b.WriteString(l.s[l.at : l.at+end])
		l.at += end + 1
		if l.at >= len(l.s) || l.s[l.at] != mark {
			return l.token(kind, from, b.String())
		}
		b.WriteByte(mark)
		l.at++
	}
	l.at = len(l.s)
	return l.token(broken, from, string(mark))
}

// dollarQuote opens a string without escapes, such as $$…$$ or $body$…$body$.
var dollarQuote = lazyregexp.New(`^\$([A-Za-z_]\w*)?\$`)

func (l *lexer) dollarQuoted(from int, mark string) token {
	body, _, closed := strings.Cut(l.s[from+len(mark):], mark)
	if !closed {
		l.at = len(l.s)
		return l.token(broken, from, "$$")
	}
	l.at += len(body) + 2*len(mark)
	return l.token(text, from, body)
}

func startsNumber(s string) bool {
	s = strings.TrimPrefix(s, ".")
	return s != "" && s[0] >= '0' && s[0] <= '9'
}

func (l *lexer) number(from int) token {
	digits := func() {
		for l.at < len(l.s) && l.s[l.at] >= '0' && l.s[l.at] <= '9' {
			l.at++
		}
	}
	digits()
	if l.at < len(l.s) && l.s[l.at] == '.' {
		l.at++
		digits()
	}
	if l.at < len(l.s) && (l.s[l.at] == 'e' || l.s[l.at] == 'E') {
		back := l.at
		l.at++
		if l.at < len(l.s) && (l.s[l.at] == '+' || l.s[l.at] == '-') {
			l.at++
		}
		start := l.at
		if digits(); l.at == start {
			l.at = back
		}
	}
	return l.token(number, from, l.s[from:l.at])
}

// codePoints replaces \0041 and \+000041 by their characters.
func codePoints(s string, kind tokenKind) (string, tokenKind) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		digits, n := s[i+1:], 4
		switch {
		case strings.HasPrefix(digits, `\`):
			b.WriteByte('\\')
			i++
			continue
		case strings.HasPrefix(digits, "+"):
			digits, n = digits[1:], 6
			i++
		}
		r := rune(0)
		for k := range n {
			at := -1
			if k < len(digits) {
				at = strings.IndexByte("0123456789abcdef", digits[k]|0x20)
			}
			if at < 0 {
				return s, broken
			}
			r = r<<4 | rune(at)
		}
		b.WriteRune(r)
		i += n
	}
	return b.String(), kind
}
