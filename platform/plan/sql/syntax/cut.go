package syntax

import "strings"

// CutStatement returns the first statement of interactive input, without the comments before it, and the input after it.
// A terminated statement includes its semicolon. Otherwise, rest is empty or starts with a backslash that is not in a
// string or a comment.
func CutStatement(input string) (statement, rest string, terminated bool) {
	l := lexer{s: input}
	l.blanks()
	from := l.at
	var previous token
	inSet := false // the semicolons of a statement set do not end it
	for {
		l.blanks()
		rest := input[l.at:]
		if strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*+") { // an unterminated comment
			return input[from:], "", false
		}
		if rest == "" || rest[0] == '\\' {
			return input[from:l.at], rest, false
		}
		t := l.next()
		switch {
		case previous.is("STATEMENT") && t.is("SET"):
			inSet = true
		case previous.is(";") && t.is("END"):
			inSet = false
		case t.is(";") && !inSet:
			return input[from:l.at], input[l.at:], true
		}
		previous = t
	}
}

// EndsInString reports whether input ends within a string literal.
func EndsInString(input string) bool {
	tokens := lex(input, Flink)
	if len(tokens) < 2 {
		return false
	}
	last := tokens[len(tokens)-2] // before the end marker
	return last.kind == broken && input[last.From] == '\''
}
