package mysql

import (
	"slices"
	"strings"
)

// token is a word, an identifier or a punctuation character of a statement. A string literal is a single quote.
type token struct {
	text   string
	quoted bool
	// literal is the value of a string literal, whose text is a single quote.
	literal string
	escaped bool // the literal was written with a backslash
}

// tokens is the unread part of a statement.
type tokens []token

// tokenize splits a statement. It skips comments, but reads the contents of versioned comments.
func tokenize(sql string) (out tokens) {
	for sql != "" {
		switch c := sql[0]; {
		case c <= ' ':
			sql = sql[1:]
		case strings.HasPrefix(sql, "/*!"), strings.HasPrefix(sql, "/*M!"):
			_, sql, _ = strings.Cut(sql, "!")
			sql = strings.TrimLeft(sql, "0123456789")
		case strings.HasPrefix(sql, "*/"):
			sql = sql[2:]
		case strings.HasPrefix(sql, "/*"):
			_, sql, _ = strings.Cut(sql[2:], "*/")
		case startsLineComment(sql):
			_, sql, _ = strings.Cut(sql, "\n")
		case c == '\'':
			value, rest := cutQuoted(sql)
			out, sql = append(out, token{text: "'", literal: value, escaped: strings.Contains(sql[:len(sql)-len(rest)], `\`)}), rest
		case c == '`', c == '"':
			var name string
			name, sql = cutQuoted(sql)
			out = append(out, token{text: name, quoted: true})
		default:
			n := strings.IndexFunc(sql, func(r rune) bool { return !isWordCharacter(r) })
			if n < 0 {
				n = len(sql)
			}
			out, sql = append(out, token{text: sql[:max(n, 1)]}), sql[max(n, 1):]
		}
	}
	return out
}

// executedText returns a logged statement in which the comments that only MariaDB executes are ordinary comments, unless the
// server is MariaDB. Both servers do the same to comments for later versions before they log a statement.
func executedText(sql string, maria bool) string {
	if maria || !strings.Contains(sql, "/*M!") {
		return sql
	}
	out := []byte(sql)
	for rest := sql; rest != ""; {
		switch {
		case strings.IndexByte("'\"`", rest[0]) >= 0:
			_, rest = cutQuoted(rest)
		case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*!"):
			if strings.HasPrefix(rest, "/*M!") {
				out[len(sql)-len(rest)+len("/*M")] = ' '
			}
			_, rest, _ = strings.Cut(rest[2:], "*/")
		case startsLineComment(rest):
			_, rest, _ = strings.Cut(rest, "\n")
		default:
			rest = rest[1:]
		}
	}
	return string(out)
}

func startsLineComment(sql string) bool {
	return sql[0] == '#' || strings.HasPrefix(sql, "--") && (len(sql) == 2 || sql[2] <= ' ')
}

// isWordCharacter reports whether r can occur in a keyword or an unquoted identifier.
func isWordCharacter(r rune) bool {
	return r >= 0x80 || r == '_' || r == '$' || r >= '0' && r <= '9' || r|0x20 >= 'a' && r|0x20 <= 'z'
}

// escapes are the characters that a backslash changes in a string literal.
var escapes = map[byte]byte{'0': 0, 'n': '\n', 'r': '\r'}

// cutQuoted reads the string or identifier whose opening quote is the first byte of text.
func cutQuoted(text string) (value, rest string) {
	var out []byte
	for i := 1; i < len(text); i++ {
		c, more := text[i], i+1 < len(text)
		switch {
		case c == '\\' && more && text[0] != '`':
			i++
			if c = text[i]; c == '0' || escapes[c] != 0 {
				c = escapes[c]
			}
		case c == text[0] && more && text[i+1] == c:
			i++
		case c == text[0]:
			return string(out), text[i+1:]
		}
		out = append(out, c)
	}
	return string(out), ""
}

// is reports whether the token is one of the keywords.
func (t token) is(keywords ...string) bool {
	return !t.quoted && slices.ContainsFunc(keywords, func(k string) bool { return strings.EqualFold(k, t.text) })
}

// next consumes a token. At the end it returns an empty one.
func (ts *tokens) next() (t token) {
	if len(*ts) > 0 {
		t, *ts = (*ts)[0], (*ts)[1:]
	}
	return t
}

// accept consumes the next token if it is one of the keywords.
func (ts *tokens) accept(keywords ...string) bool {
	found := len(*ts) > 0 && (*ts)[0].is(keywords...)
	if found {
		ts.next()
	}
	return found
}

// skip consumes any sequence of the keywords.
func (ts *tokens) skip(keywords ...string) {
	for len(*ts) > 0 && (*ts)[0].is(keywords...) {
		ts.next()
	}
}

// cut splits the tokens around the first of the keywords outside parentheses.
func (ts *tokens) cut(keywords ...string) (before, after tokens, found bool) {
	depth := 0
	for i, t := range *ts {
		switch {
		case t.is("("):
			depth++
		case t.is(")"):
			depth--
		case depth == 0 && t.is(keywords...):
			return (*ts)[:i], (*ts)[i+1:], true
		}
	}
	return *ts, nil, false
}
