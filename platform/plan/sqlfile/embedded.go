package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// withOwnEmbeddedQueries returns statements with copies of the nodes that resolveDialect changes.
func withOwnEmbeddedQueries(statements []syntax.Statement) []syntax.Statement {
	out := make([]syntax.Statement, len(statements))
	for i, s := range statements {
		out[i] = withOwnEmbeddedQuery(s)
	}
	return out
}

func withOwnEmbeddedQuery(statement syntax.Statement) syntax.Statement {
	switch s := statement.(type) {
	case *syntax.Insert:
		if s.Query.Embedded != nil {
			own := *s
			own.Query = new(*s.Query)
			return &own
		}
	case *syntax.CreateView:
		if s.Query.Embedded != nil {
			own := *s
			own.Query = new(*s.Query)
			return &own
		}
	case *syntax.Explain:
		own := *s
		own.What = withOwnEmbeddedQuery(s.What)
		return &own
	}
	return statement
}

// resolveDialect gives PostgreSQL's meaning to the query of a statement, if that query is in PostgreSQL's dialect.
func (r *reader) resolveDialect(s syntax.Statement) *syntax.Error {
	switch s := s.(type) {
	case *syntax.Insert:
		if s.Query.Embedded != nil {
			return r.resolveEmbedded(s.Query)
		}
	case *syntax.CreateView:
		if s.Query.Embedded == nil {
			return nil
		}
		if err := r.resolveEmbedded(s.Query); err != nil {
			return err
		}
		if len(s.Columns) == 0 {
			defer r.enterView(s)()
			s.Columns = r.labels(s.Query)
		}
	}
	return nil
}

func (r *reader) resolveEmbedded(q *syntax.Query) *syntax.Error {
	tables, types := syntax.Scans(q), map[string]string{}
	r.probing = true
	defer func() { r.probing = false }()
	for _, name := range tables {
		all := &syntax.Select{From: &syntax.TableName{Parts: []syntax.Name{{Span: q.Span, Text: name}}}, Items: []syntax.Item{{Value: &syntax.Star{}}}}
		for _, c := range r.resultColumns(&syntax.Query{Span: q.Span, Body: all}) {
			types[c.Name] = c.Type.Plain()
		}
	}
	resolved, err := dialect.StoredQuery(q.Embedded, tables, types)
	if err == nil {
		resolved.Embedded = q.Embedded
		*q = *resolved
	}
	return err
}

// resultColumns returns the columns of a query, or nil if it has errors.
func (r *reader) resultColumns(q *syntax.Query) []query.Column {
	defer r.meter.Scope()()
	if rows, _ := r.declaredQuery(q, true); rows != nil {
		return query.DistinctNames(rows.Visible())
	}
	return nil
}

// labels returns the column names that the PostgreSQL port reports for a query, or nil if the query already has them.
func (r *reader) labels(q *syntax.Query) (out []syntax.Name) {
	var names []string
	for _, c := range r.resultColumns(q) {
		names = append(names, c.Name)
	}
	if labels := dialect.StoredLabels(q.Embedded, names); !slices.Equal(labels, names) {
		for _, label := range labels {
			out = append(out, syntax.Name{Span: q.Span, Text: label})
		}
	}
	return out
}
