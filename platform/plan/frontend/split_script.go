package frontend

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// SplitQueries splits a script into one script per statement that returns rows or inserts values, each with the
// preceding definitions and with unchanged positions. A script with at most one such statement is
// returned unchanged.
func (s *Script) SplitQueries() []*Script {
	text := s.SQL.Text
	var asked []syntax.Span
	for _, statement := range s.SQL.Statements {
		switch statement.(type) {
		case *syntax.Show, *syntax.Look, *syntax.Explain:
			asked = append(asked, statement.At())
		default:
			if insertsValues(statement) {
				asked = append(asked, statement.At())
			}
		}
	}
	if len(s.SQL.Errors) > 0 || len(asked) < 2 {
		return []*Script{s}
	}
	out := make([]*Script, len(asked))
	for i := range asked {
		var b strings.Builder
		from := 0
		for _, other := range asked[:i] {
			b.WriteString(text[from:other.From])
			b.WriteString(blank(text[other.From:other.To]))
			from = other.To
		}
		b.WriteString(text[from:asked[i].To])
		out[i] = s.edited(b.String())
	}
	return out
}

// insertsValues reports whether a statement is an INSERT that reads no table, and therefore ends by itself.
func insertsValues(s syntax.Statement) bool {
	insert, ok := s.(*syntax.Insert)
	return ok && len(syntax.Reads(&syntax.Show{Query: insert.Query})) == 0
}

// InsertsValues reports whether a script inserts literal rows, and runs no other query.
func (s *Script) InsertsValues() bool {
	for _, statement := range s.SQL.Statements {
		switch st := statement.(type) {
		case *syntax.Show, *syntax.Look, *syntax.Explain, *syntax.Mirror:
			return false
		case *syntax.CreateView:
			if st.Materialized {
				return false
			}
		case *syntax.CreateTable:
			if st.Query != nil {
				return false
			}
		case *syntax.Insert:
			if !insertsValues(st) {
				return false
			}
		}
	}
	return len(s.SQL.Errors) == 0 && slices.ContainsFunc(s.SQL.Statements, insertsValues)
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
