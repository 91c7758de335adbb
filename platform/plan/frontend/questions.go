package frontend

import (
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Questions splits a script into one script per statement that returns rows, each with the
// preceding definitions and with unchanged positions. A script with at most one such statement is
// returned unchanged.
func Questions(text string) []string {
	statements, errs := syntax.Parse(text)
	var asked []syntax.Span
	for _, s := range statements {
		switch s.(type) {
		case *syntax.Show, *syntax.Look, *syntax.Explain:
			asked = append(asked, s.At())
		}
	}
	if len(errs) > 0 || len(asked) < 2 {
		return []string{text}
	}
	out := make([]string, len(asked))
	for i := range asked {
		var b strings.Builder
		from := 0
		for _, other := range asked[:i] {
			b.WriteString(text[from:other.From])
			b.WriteString(blank(text[other.From:other.To]))
			from = other.To
		}
		b.WriteString(text[from:asked[i].To])
		out[i] = b.String()
	}
	return out
}

// blank leaves nothing of a text but its room.
func blank(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return ' '
	}, s)
}
