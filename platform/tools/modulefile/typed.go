package modulefile

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// typed inserts the columns that type arguments declare as the first argument of calls such as keyed<Visit,
// Total>("user", …), because types are erased at run time. It resolves interfaces and object types in the same file.
// sdk/typescript/src/typed.js reads the inserted argument.
func typed(source string) (string, *misread) {
	if !strings.Contains(source, "weir") {
		return source, nil
	}
	p := &typeReader{tokens: tokens(source), declared: map[string]int{}}
	p.declarations()
	var out strings.Builder
	written := 0
	for i := 0; i+1 < len(p.tokens); i++ {
		roles := typedCalls[p.tokens[i].text]
		apart := p.tokens[i+1].at > p.tokens[i].at+len(p.tokens[i].text) // a space indicates a comparison
		if roles == nil || p.tokens[i+1].text != "<" || apart || i > 0 && slices.Contains([]string{".", "function"}, p.tokens[i-1].text) {
			continue
		}
		columns, end, wrong := p.call(i+2, roles)
		if end == 0 {
			continue // not a call of the SDK
		}
		if wrong != nil {
			return "", wrong
		}
		text, err := json.Marshal(map[string]any{"$types": columns})
		if err != nil {
			return "", &misread{p.tokens[i].line, err.Error()}
		}
		out.WriteString(source[written:end])
		out.Write(append(text, ", "...))
		written = end
	}
	return out.String() + source[written:], nil
}

// typedCalls maps each function to the roles of its type arguments.
var typedCalls = map[string][]string{"keyed": {"in", "state", "out"}, "map": {"in", "out"}, "filter": {"in"}}

// misread is the reason why a type is not a valid row type, with its position.
type misread struct {
	line int
	text string
}

type token struct {
	text string
	at   int
	line int
}

// isName reports whether the token is a name or number rather than punctuation or a string.
func (t token) isName() bool { return t.text != "" && isLetter(t.text[0]) }

func isLetter(c byte) bool {
	return c == '_' || c == '$' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= 0x80
}

// tokens splits a script into names, punctuation and strings, and drops comments.
func tokens(source string) []token {
	var all []token
	line := 1
	for at := 0; at < len(source); {
		end := at + 1
		switch c := source[at]; {
		case c == '\n' || c == ' ' || c == '\t' || c == '\r':
			line += strings.Count(source[at:end], "\n")
			at = end
			continue
		case strings.HasPrefix(source[at:], "//"):
			end = at + span(source[at:], "\n")
			at = end
			continue
		case strings.HasPrefix(source[at:], "/*"):
			end = at + span(source[at:], "*/") + len("*/")
			line += strings.Count(source[at:min(end, len(source))], "\n")
			at = end
			continue
		case c == '"' || c == '\'' || c == '`' || c == '/' && startsExpression(all):
			for end < len(source) && source[end] != c {
				if source[end] == '\\' {
					end++
				}
				end++
			}
			end = min(end+1, len(source))
		case isLetter(c):
			for end < len(source) && isLetter(source[end]) {
				end++
			}
		}
		all = append(all, token{source[at:end], at, line})
		line += strings.Count(source[at:end], "\n")
		at = end
	}
	return all
}

func span(s, to string) int {
	if n := strings.Index(s, to); n >= 0 {
		return n
	}
	return len(s)
}

// startsExpression reports whether a slash after these tokens starts a regular expression rather than a division.
func startsExpression(before []token) bool {
	if len(before) == 0 {
		return true
	}
	last := before[len(before)-1].text
	return last == "return" || strings.Contains("(,=:[!&|?{};>", last)
}

// typeReader parses the subset of TypeScript types that can describe rows.
type typeReader struct {
	tokens   []token
	declared map[string]int // by type name: the token at which its definition starts
	at       int
	inside   []string
}

func (p *typeReader) declarations() {
	for i := 0; i+2 < len(p.tokens); i++ {
		switch name := p.tokens[i+1]; {
		case !name.isName():
		case p.tokens[i].text == "interface" && p.tokens[i+2].text == "{", p.tokens[i].text == "type" && p.tokens[i+2].text == "=":
			p.declared[name.text] = i + 2
		}
	}
}

// call parses the type arguments between < and >(, and returns where the call's arguments start, or 0 if it is not such a call.
func (p *typeReader) call(at int, roles []string) (columns map[string]any, end int, wrong *misread) {
	behind, depth := at, 1
	for ; behind < len(p.tokens) && depth > 0; behind++ {
		switch p.tokens[behind].text {
		case "<", "{", "(", "[":
			depth++
		case ">", "}", ")", "]":
			depth--
		}
	}
	if behind >= len(p.tokens) || p.tokens[behind-1].text != ">" || p.tokens[behind].text != "(" {
		return nil, 0, nil
	}
	columns, end = map[string]any{}, p.tokens[behind].at+1
	p.at = at
	for _, role := range roles {
		name := p.tokens[p.at]
		t, why := p.union()
		if members, ok := t.(object); why == "" && ok {
			columns[role] = members.Struct
		} else if why == "" {
			why = name.text + " is not a row type: use an interface or object type with one member per column"
		}
		if why != "" {
			return nil, end, &misread{name.line, why}
		}
		if p.at++; p.at >= behind { // a comma, or the end
			break
		}
	}
	return columns, end, nil
}

// The column types in the form that typed.js reads. A scalar type is a string.
type (
	object struct {
		Struct [][2]any `json:"struct"`
	}
	listOf struct {
		List any `json:"list"`
	}
	mapOf struct {
		Map [2]any `json:"map"`
	}
	orNull struct {
		Null any `json:"null"`
	}
)

// plainTypes maps TypeScript's type names, and those that the weir package defines, to column types.
var plainTypes = map[string]string{
	"string": "utf8", "number": "float64", "boolean": "bool", "bigint": "bigint", "Uint8Array": "binary",
	"int8": "int8", "int16": "int16", "int32": "int32", "int64": "int64", "float32": "float32", "timestamp": "timestamp", "date32": "date32",
}

// union parses a type that may be nullable. If it is not a valid column type, why explains what to write instead.
func (p *typeReader) union() (column any, why string) {
	nullable := false
	for {
		if p.next("|") {
			continue
		}
		switch p.peek() {
		case "null", "undefined":
			nullable = true
			p.at++
		default:
			part, why := p.one()
			if why != "" {
				return nil, why
			}
			if column != nil && !reflect.DeepEqual(column, part) {
				return nil, "a column must have a single type, optionally in a union with null"
			}
			column = part
		}
		if p.peek() != "|" {
			break
		}
	}
	if column == nil {
		return nil, "a column cannot have only the type null"
	}
	if nullable {
		return optional(column), ""
	}
	return column, ""
}

func optional(column any) any {
	switch c := column.(type) {
	case string:
		return strings.TrimSuffix(c, "?") + "?"
	case orNull:
		return c
	}
	return orNull{column}
}

func (p *typeReader) peek() string {
	if p.at < len(p.tokens) {
		return p.tokens[p.at].text
	}
	return ""
}

func (p *typeReader) next(text string) bool {
	if p.peek() != text {
		return false
	}
	p.at++
	return true
}

func (p *typeReader) one() (column any, why string) {
	p.next("readonly")
	word := p.peek()
	p.at++
	switch {
	case word == "{":
		column, why = p.members()
	case word == "(":
		if column, why = p.union(); why == "" && !p.next(")") {
			why = "unclosed parenthesis in a type"
		}
	case word != "" && strings.Contains("\"'`", word[:1]):
		column = "utf8"
	case word == "Array" || word == "ReadonlyArray" || word == "Map":
		column, why = p.container(word)
	case plainTypes[word] != "":
		column = plainTypes[word]
	default:
		column, why = p.named(word)
	}
	for why == "" && p.peek() == "[" {
		p.at++
		if !p.next("]") {
			return nil, "indexed access types are not supported for columns: name the type"
		}
		column = listOf{column}
	}
	return column, why
}

func (p *typeReader) container(word string) (column any, why string) {
	if !p.next("<") {
		return nil, word + " requires a type argument: " + word + "<string>"
	}
	first, why := p.union()
	if why != "" {
		return nil, why
	}
	column = listOf{first}
	if word == "Map" {
		p.next(",")
		second, why := p.union()
		if why != "" {
			return nil, why
		}
		column = mapOf{[2]any{first, second}}
	}
	if !p.next(">") {
		return nil, word + "<…> is not closed"
	}
	return column, ""
}

func (p *typeReader) named(name string) (column any, why string) {
	at, found := p.declared[name]
	switch {
	case name == "Date":
		return nil, "Date is not a column type: use the timestamp type exported by weir, which holds milliseconds like Date.now()"
	case !found:
		return nil, name + " is not a column type: use string, number, boolean, bigint, Uint8Array, int64 or timestamp from weir, an array, a Map, " +
			"or an object type from this file"
	case slices.Contains(p.inside, name):
		return nil, name + " is recursive, which is not supported for columns"
	}
	p.inside = append(p.inside, name)
	back := p.at
	p.at = at
	p.next("=")
	column, why = p.union()
	p.at, p.inside = back, p.inside[:len(p.inside)-1]
	return column, why
}

// members parses an object type after its opening brace.
func (p *typeReader) members() (column any, why string) {
	var all object
	for !p.next("}") {
		if p.next(";") || p.next(",") || p.next("readonly") {
			continue
		}
		name := strings.Trim(p.peek(), "\"'")
		p.at++
		missing := p.next("?")
		if name == "" || !p.next(":") {
			return nil, fmt.Sprintf("%s: the members of a row must have types, such as user: string", name)
		}
		t, why := p.union()
		if why != "" {
			return nil, name + ": " + why
		}
		if missing {
			t = optional(t)
		}
		all.Struct = append(all.Struct, [2]any{name, t})
	}
	return all, ""
}
