package frontend

import (
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Part is a script that consists of some statements of another. They are on their original lines, because plans and runtime errors
// name lines.
type Part struct {
	*Script
	// Whole is the text of the other script.
	Whole  string
	pieces []piece // in order
}

// piece is the start of a range that a Part has copied.
type piece struct{ inPart, inWhole int }

// AsPart returns the part that contains all of s.
func (s *Script) AsPart() Part { return Part{Script: s, Whole: s.SQL.Text} }

// Locate converts a position in the part to a position in the whole script.
func (p Part) Locate(pos pipelinespec.Pos) pipelinespec.Pos {
	at := sqlfile.Offset(p.SQL.Text, pos)
	for _, piece := range slices.Backward(p.pieces) {
		if piece.inPart <= at {
			return sqlfile.Position(p.Whole, syntax.Span{From: piece.inWhole + at - piece.inPart})
		}
	}
	return pos
}

// SplitQueries yields one part per statement that returns rows or inserts values, with the preceding definitions. A script
// with at most one such statement has a single part.
func (s *Script) SplitQueries() iter.Seq[Part] {
	var queries []syntax.Span
	var definitions []int // their offsets
	for _, statement := range s.SQL.Statements {
		if isQuery(statement) {
			queries = append(queries, statement.At())
		} else {
			definitions = append(definitions, statement.At().From)
		}
	}
	if len(s.SQL.Errors) > 0 || len(queries) < 2 {
		return slices.Values([]Part{s.AsPart()})
	}
	slices.Sort(definitions)
	return func(yield func(Part) bool) {
		var prefix strings.Builder
		var pieces []piece
		text, from := s.SQL.Text, 0
		for _, q := range queries {
			own := append(slices.Clip(pieces), piece{prefix.Len(), from})
			if !yield(Part{s.edited(prefix.String() + text[from:q.To]), text, own}) {
				return
			}
			if next, _ := slices.BinarySearch(definitions, from); next < len(definitions) && definitions[next] < q.From {
				prefix.WriteString(text[from:q.From])
				pieces, from = own, q.From
			}
			prefix.WriteString(strings.Repeat("\n", strings.Count(text[from:q.To], "\n")))
			from = q.To
		}
	}
}

func isQuery(s syntax.Statement) bool {
	switch s.(type) {
	case *syntax.Show, *syntax.Look, *syntax.Explain:
		return true
	}
	return insertsValues(s)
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
