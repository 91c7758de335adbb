package syntax

import (
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// Variable matches a reference to a variable of a project. Its group is the name.
var Variable = lazyregexp.New(`\$\{var:([^}\s]*)\}`)

// Value is the value of a variable.
type Value struct {
	Text string
	// Bare is set for a number or a boolean, whose text is a literal by itself.
	Bare bool
}

// literal returns the value as one operand.
func (v Value) literal() string {
	switch {
	case !v.Bare:
		return quotedText(v.Text)
	case strings.HasPrefix(v.Text, "-"): // after another minus sign, it would start a comment
		return "(" + v.Text + ")"
	}
	return v.Text
}

// Substitute replaces the variables of a script. Within a string, a value becomes a part of that string, and elsewhere a literal, so
// it can never change the structure of a statement.
func Substitute(script string, values map[string]Value) (string, *Error) {
	var replacements []replacement
	tokens := lex(script, Flink)
	for _, match := range Variable.FindAllStringSubmatchIndex(script, -1) {
		at, name := Span{match[0], match[1]}, script[match[2]:match[3]]
		for len(tokens) > 1 && tokens[0].To <= at.From {
			tokens = tokens[1:]
		}
		value, defined := values[name]
		switch t := &tokens[0]; {
		case t.From > at.From: // in a comment
		case !defined:
			return "", UndefinedVariable(at, name)
		case t.From == at.From:
			replacements = append(replacements, replacement{at, value.literal()})
		case t.kind == text && script[t.From] == '\'':
			replacements = append(replacements, replacement{at, strings.ReplaceAll(value.Text, "'", "''")})
		default:
			return "", &Error{Span: at, Message: "variable " + name + " cannot be used in a name or between dollar quotes", Hint: "use it in place of a literal, or within single quotes"}
		}
	}
	return replaced(script, replacements), nil
}

// UndefinedVariable returns the error for a variable without a value.
func UndefinedVariable(at Span, name string) *Error {
	return &Error{Span: at, Message: "variable " + name + " is not defined", Hint: "add it to the variables of the manifest, or select an environment with --env"}
}
