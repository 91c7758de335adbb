package syntax

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Parameter is the value of a placeholder.
type Parameter struct {
	// Literals are SQL expressions. There is exactly one unless List is set.
	Literals []string
	// List means that the placeholder must be the whole list of IN (...) or ARRAY[...].
	List bool
}

// Bind replaces the placeholders $1, $2, ... of a script with their values. Strings, quoted names and comments contain no
// placeholders. Every parameter must be used.
func Bind(script string, parameters []Parameter) (string, error) {
	var out strings.Builder
	used, copied := make([]bool, len(parameters)), 0
	tokens := lex(script, Flink)
	for i := 1; i < len(tokens); i++ {
		dollar, digits := &tokens[i-1], &tokens[i]
		if rest := script[dollar.From:]; strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*+") {
			break // a value could end this unterminated comment, and become SQL; the parser reports the comment
		}
		if dollar.kind != symbol || dollar.text != "$" || digits.kind != number || digits.From != dollar.To {
			continue
		}
		n, err := strconv.Atoi(digits.text)
		if err != nil || n < 1 || n > len(parameters) {
			return "", fmt.Errorf("no value was supplied for placeholder $%s (got %d parameters)", digits.text, len(parameters))
		}
		p := parameters[n-1]
		isList := i >= 3 && (tokens[i-3].is("IN") && tokens[i-2].is("(") && tokens[i+1].is(")") || tokens[i-3].is("ARRAY") && tokens[i-2].is("[") && tokens[i+1].is("]"))
		if p.List && (!isList || len(p.Literals) == 0) {
			return "", fmt.Errorf("parameter %d is an array, so it must be non-empty and can be used only in IN ($%[1]d) or ARRAY[$%[1]d]", n)
		}
		value := strings.Join(p.Literals, ", ")
		if strings.HasPrefix(value, "-") && strings.HasPrefix(script[tokens[i+1].From:], "::") { // a cast binds tighter than a sign
			value = "(" + value + ")"
		}
		// The spaces keep a literal from forming a token or a comment with its neighbors.
		out.WriteString(script[copied:dollar.From] + " " + value + " ")
		used[n-1], copied = true, digits.To
		if out.Len() > MaxTextBytes {
			return "", fmt.Errorf("the script exceeds the limit of %d bytes after its parameters are substituted", MaxTextBytes)
		}
	}
	if i := slices.Index(used, false); i >= 0 {
		return "", fmt.Errorf("parameter %d is not used: the script has no placeholder $%d", i+1, i+1)
	}
	return out.String() + script[copied:], nil
}
