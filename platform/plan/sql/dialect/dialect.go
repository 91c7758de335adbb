// Package dialect gives PostgreSQL's meaning to the syntax trees of its dialect, in two steps. Statement.Resolve replaces
// what depends on the session or the system catalogs. Rewrite replaces operators, casts and functions with those that have
// PostgreSQL's semantics. The package must not depend on table storage, sessions, or the wire protocol.
package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Statement is one statement of a client's query string. It is not safe for concurrent use.
type Statement struct {
	*syntax.Source

	analyzed bool
	written  syntax.Statement // see tree
	tables   []Table
	listed   []syntax.Token // see token
}

// Flat returns the statement with Flink's precedence of operators; see syntax.Source.Flat.
func (s *Statement) Flat() *Statement { return &Statement{Source: s.Source.Flat()} }

// token returns the token with an index. Outside the statement, it returns the zero Token.
func (s *Statement) token(i int) syntax.Token {
	if i < 0 || i >= len(s.tokens()) {
		return syntax.Token{}
	}
	return s.listed[i]
}

func (s *Statement) tokens() []syntax.Token {
	if s.listed == nil {
		s.listed = s.Tokens()
	}
	return s.listed
}

// tokenAt returns the index of the token that starts at a byte of the statement, or -1.
func (s *Statement) tokenAt(at int) int {
	if i, found := slices.BinarySearchFunc(s.tokens(), at, func(t syntax.Token, at int) int { return t.From - at }); found {
		return i
	}
	return -1
}

// SessionValues provides the session values that a statement depends on.
type SessionValues struct {
	User, Database string
	Process        uint32 // the backend process ID of the session
	// Setting returns the value that SHOW would return.
	Setting func(name string) string
	// Type returns the Weir SQL type of a column that the statement reads, or an empty string if it is unknown.
	Type func(column string) string
	// Table returns a table's OID in pg_class, or 0 if the table is not found.
	Table func(name string) uint32
	// Stored reports whether a table that the statement reads, or one of its columns, has exactly this name.
	Stored func(name string) bool
}

// Parse splits a query string into statements.
func Parse(text string) (out []*Statement, err *syntax.Error) {
	sources, err := syntax.PostgreSQL.Split(text)
	for _, source := range sources {
		out = append(out, &Statement{Source: source})
	}
	return out, err
}

// tree returns the statement as it is written, with its placeholders, or nil if it cannot be parsed. The tree of DECLARE is
// that of its query. Callers must not change it.
func (s *Statement) tree() syntax.Statement {
	if s.analyzed {
		return s.written
	}
	s.analyzed = true
	source := s.Source
	if _, query, _ := s.Cursor(); query != nil {
		source = query
	}
	if parsed, err := source.Parse(nil); err == nil {
		s.written = parsed.Statement
	}
	syntax.Visitor{Table: func(t *syntax.Table) bool {
		if name, ok := catalogOfCall(*t).(*syntax.TableName); ok {
			s.tables = append(s.tables, tableOf(name))
		}
		return true
	}, Expr: func(e *syntax.Expr) bool {
		if name := functionTable(*e); name != "" {
			s.tables = append(s.tables, Table{Name: name})
		}
		return true
	}}.Walk(s.written)
	return s.written
}

// query returns the tree of a statement that is a query, and otherwise nil.
func (s *Statement) query() *syntax.Query {
	if show, ok := s.tree().(*syntax.Show); ok {
		return show.Query
	}
	return nil
}

// quoted reports whether a name is written in quotes.
func quoted(n *syntax.Name) bool { return n.To-n.From > len(n.Text) }

func lastName(parts []syntax.Name) string { return parts[len(parts)-1].Text }

// Table is a table that a statement reads.
type Table struct {
	Schema string // empty if the name is unqualified
	Name   string
}

func tableOf(t *syntax.TableName) Table {
	if len(t.Parts) == 1 {
		return Table{Name: t.Parts[0].Text}
	}
	return Table{t.Parts[len(t.Parts)-2].Text, lastName(t.Parts)}
}

// catalogOfCall returns the catalog table that provides the rows of a function. It returns other tables unchanged.
func catalogOfCall(table syntax.Table) syntax.Table {
	call, ok := table.(*syntax.TableCall)
	if !ok || call.Name.Text != "PG_GET_KEYWORDS" || len(call.Args) > 0 {
		return table
	}
	name := &syntax.TableName{Parts: []syntax.Name{{Span: call.Name.Span, Text: strings.ToLower(call.Name.Text)}}}
	name.Span, name.As, name.Columns = call.Span, call.As, call.Columns
	return name
}

// Tables returns all tables that the statement reads. Callers must not change the result.
func (s *Statement) Tables() []Table {
	s.tree()
	return s.tables
}

// Defines reports whether the outermost WITH clause defines a table.
func (s *Statement) Defines(table string) bool {
	q := s.query()
	return q != nil && slices.ContainsFunc(q.With, func(t syntax.CommonTable) bool { return t.Name.Text == table })
}

// Quote returns a string as a SQL literal.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// contains reports whether a node has an expression that satisfies a test, including in its subqueries.
func contains(n syntax.Node, test func(syntax.Expr) bool) (found bool) {
	syntax.Visitor{Expr: func(e *syntax.Expr) bool {
		found = found || test(*e)
		return !found
	}}.Walk(n)
	return found
}

// outsideSubqueries visits the expressions in a node, but not those in its subqueries or in the tables of its FROM clause.
func outsideSubqueries(n syntax.Node, visit func(syntax.Expr)) {
	syntax.Visitor{Table: func(*syntax.Table) bool { return false }, Expr: func(e *syntax.Expr) bool {
		visit(*e)
		switch e := (*e).(type) {
		case *syntax.Subquery:
			return false
		case *syntax.In:
			if e.Query != nil {
				outsideSubqueries(e.Value, visit)
				return false
			}
		}
		return true
	}}.Walk(n)
}

// functionName returns the lowercase name of the function that an expression calls, or an empty string.
func functionName(e syntax.Expr) string {
	if c, ok := e.(*syntax.Call); ok && !c.Operator {
		return strings.ToLower(c.Name.Text)
	}
	return ""
}

// stringOf returns the value of a string literal.
func stringOf(e syntax.Expr) (string, bool) {
	if l, ok := e.(*syntax.Literal); ok && l.Kind == "TEXT" {
		return l.Text, true
	}
	return "", false
}
