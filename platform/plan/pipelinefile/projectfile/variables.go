package projectfile

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Variable is the value of a variable. It is undefined if the manifest leaves it empty.
type Variable struct {
	value   syntax.Value
	defined bool
}

// literal matches the numbers and booleans that mean the same in YAML, JSON and SQL. Others, such as 007 and 0x1F, are strings.
var literal = lazyregexp.New(`^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?|true|false)$`)

func isLiteral(n *yaml.Node) bool { return n.Style == 0 && literal.MatchString(n.Value) }

// UnmarshalYAML implements yaml.Unmarshaler.
func (v *Variable) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		return errorAt(n, "a variable must be a string, a number or a boolean")
	}
	*v = Variable{syntax.Value{Text: n.Value, Bare: isLiteral(n)}, true}
	return nil
}

// Substitute replaces the variables of a SQL script or a pipeline file.
func (e *Environment) Substitute(text string, isSQL bool) (string, *pipelinespec.Problem) {
	values := map[string]syntax.Value{}
	for name, v := range e.Variables {
		if v.defined {
			values[name] = v.value
		}
	}
	substitute := substituteYAML
	if isSQL {
		substitute = syntax.Substitute
	}
	out, err := substitute(text, values)
	if err != nil {
		return "", &pipelinespec.Problem{Pos: sqlfile.Position(text, err.Span), Message: err.Message, Hint: err.Hint}
	}
	return out, nil
}

// inert matches the strings that cannot end a YAML scalar or a string of an expression.
var inert = lazyregexp.New(`^(?:[\w./@:]|-\w)*$`)

// substituteYAML replaces text instead of nodes, so that errors keep their positions in the user's file.
func substituteYAML(text string, values map[string]syntax.Value) (string, *syntax.Error) {
	matches, masked := syntax.Variable.FindAllStringSubmatchIndex(text, -1), []byte(text)
	for _, match := range matches { // braces would end a plain scalar in a flow mapping
		masked[match[0]+1], masked[match[1]-1] = '(', ')'
	}
	if len(matches) == 0 {
		return text, nil
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(masked, &doc); err != nil {
		return "", &syntax.Error{Message: strings.TrimPrefix(err.Error(), "yaml: "), Hint: "the file is not well-formed YAML"}
	}
	whole := map[int]*yaml.Node{}
	findVariables(&doc, string(masked), whole)
	var out strings.Builder
	copied := 0
	for _, match := range matches {
		at, name := syntax.Span{From: match[0], To: match[1]}, text[match[2]:match[3]]
		value, defined := values[name]
		switch n := whole[at.From]; {
		case !defined:
			return "", syntax.UndefinedVariable(at, name)
		case n != nil && (n.Style != 0 || !value.Bare):
			// YAML accepts all of Go's escapes. JSON's would leave characters unescaped that YAML forbids, such as DEL.
			if value.Text = strconv.Quote(value.Text); n.Style != 0 {
				at.From, at.To = at.From-1, at.To+1
			}
		case !value.Bare && !inert.MatchString(value.Text):
			return "", &syntax.Error{
				Span: at, Message: fmt.Sprintf("variable %s is part of a longer value, so it can contain only letters, digits and _ . / @ : -", name),
				Hint: "make the whole value a variable",
			}
		}
		out.WriteString(text[copied:at.From] + value.Text)
		copied = at.To
	}
	return out.String() + text[copied:], nil
}

var maskedVariable = lazyregexp.New(`^\$\(var:[^)\s]*\)$`)

// findVariables adds the scalars that consist of one variable, by the offset of that variable.
func findVariables(n *yaml.Node, text string, found map[int]*yaml.Node) {
	for _, child := range n.Content {
		findVariables(child, text, found)
	}
	if n.Kind != yaml.ScalarNode || !maskedVariable.MatchString(n.Value) {
		return
	}
	quote := map[yaml.Style]string{yaml.SingleQuotedStyle: "'", yaml.DoubleQuotedStyle: `"`}[n.Style]
	at := sqlfile.Offset(text, pipelinespec.Pos{Line: n.Line, Column: n.Column})
	if at >= 0 && at < len(text) && (quote != "" || n.Style == 0) && strings.HasPrefix(text[at:], quote+n.Value+quote) {
		found[at+len(quote)] = n
	}
}
