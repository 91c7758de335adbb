// Package frontend parses pipeline files and SQL scripts, makes scripts self-contained, and compiles both to pipelines.
package frontend

import (
	"bytes"

	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

const byteOrderMark = "\xef\xbb\xbf"

// Script is a parsed SQL script, or a pipeline file. Parse a text once, where it enters a request, and pass the Script on. A
// method that changes a script returns a new one.
type Script struct {
	// SQL contains the statements. It is empty for a pipeline file, to which the methods that change a script therefore add nothing.
	SQL *syntax.Script

	// unparsed precedes SQL.Text in the stored text. It is a byte order mark, which positions do not count, or a whole pipeline file.
	unparsed string
	isFile   bool
}

// Parse parses a text that is a SQL script or a pipeline file. The meter can be nil. Compiling the script reports syntax errors,
// and the error of a meter that has stopped the parser.
func Parse(meter *budget.Meter, text []byte) *Script {
	if !IsSQL(text) {
		return &Script{SQL: &syntax.Script{}, unparsed: string(text), isFile: true}
	}
	sql := bytes.TrimPrefix(text, []byte(byteOrderMark))
	s := ParseSQL(meter, string(sql))
	s.unparsed = string(text[:len(text)-len(sql)])
	return s
}

// ParseSQL is Parse for a text that is known to be SQL. The spans of the result are offsets in that text.
func ParseSQL(meter *budget.Meter, text string) *Script {
	return &Script{SQL: syntax.Parse(meter, text)}
}

// IsSQL reports whether s is a SQL script rather than a pipeline file.
func (s *Script) IsSQL() bool { return !s.isFile }

// Text returns the text that is stored.
func (s *Script) Text() []byte { return []byte(s.unparsed + s.SQL.Text) }

// Name returns the pipeline name that a SQL script sets. It is empty for a pipeline file.
func (s *Script) Name() string { return sqlfile.PipelineName(s.SQL.Statements) }

// WithMeter returns the script with another meter for the parses that its changes require.
func (s *Script) WithMeter(meter *budget.Meter) *Script { return s.with(s.SQL.WithMeter(meter)) }

// Excerpt returns the statements in a span of a SQL script. See syntax.Script.Excerpt.
func (s *Script) Excerpt(span syntax.Span) *Script { return s.with(s.SQL.Excerpt(span)) }

// Append returns a SQL script with more text at its end.
func (s *Script) Append(text string) *Script { return s.edited(s.SQL.Text + text) }

// edited returns the script with another SQL.Text, or s if that is unchanged.
func (s *Script) edited(text string) *Script { return s.with(s.SQL.Edited(text)) }

func (s *Script) with(sql *syntax.Script) *Script {
	if sql == s.SQL {
		return s
	}
	out := *s
	out.SQL = sql
	return &out
}
