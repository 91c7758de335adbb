package frontend

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// SplitQueries splits a script into one script per statement that returns rows or inserts values, each with the
// preceding definitions and with unchanged positions. A script with at most one such statement is
// returned unchanged.
func SplitQueries(text string) []string {
	statements, errs := syntax.Parse(text)
	var asked []syntax.Span
	for _, s := range statements {
		switch s.(type) {
		case *syntax.Show, *syntax.Look, *syntax.Explain:
			asked = append(asked, s.At())
		default:
			if insertsValues(s) {
				asked = append(asked, s.At())
			}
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

// insertsValues reports whether a statement is an INSERT that reads no table, and therefore ends by itself.
func insertsValues(s syntax.Statement) bool {
	insert, ok := s.(*syntax.Insert)
	return ok && len(syntax.Reads(&syntax.Show{Query: insert.Query})) == 0
}

// InsertsValues reports whether a script inserts literal rows, and runs no other query.
func InsertsValues(text string) bool {
	statements, errs := syntax.Parse(text)
	for _, s := range statements {
		switch s := s.(type) {
		case *syntax.Show, *syntax.Look, *syntax.Explain, *syntax.Mirror:
			return false
		case *syntax.CreateView:
			if s.Materialized {
				return false
			}
		case *syntax.CreateTable:
			if s.Query != nil {
				return false
			}
		case *syntax.Insert:
			if !insertsValues(s) {
				return false
			}
		}
	}
	return len(errs) == 0 && slices.ContainsFunc(statements, insertsValues)
}

// Renamed sets the pipeline name of a script, overriding any that it has. Positions in the script do not change.
func Renamed(text []byte, name string) []byte {
	return append(append(bytes.Clone(text), "\n;\nSET 'pipeline.name' = '"...), name+"';\n"...)
}

// blank replaces every character except newlines with a space.
func blank(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return ' '
	}, s)
}
