package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const publicSchema = "public"

// Resolve parses the statement with the values of its parameters. It resolves aliases and the built-in schemas, and
// replaces session functions and subqueries over empty catalogs with their results. It reports a syntax error only if
// that is in a part of the statement that remains.
func (s *Statement) Resolve(session *SessionValues, arguments []syntax.Argument) (*syntax.Parsed, *syntax.Error) {
	if arguments == nil {
		arguments = []syntax.Argument{}
	}
	parsed, err := s.Parse(arguments)
	if err != nil {
		return nil, err
	}
	s.foldAliases(parsed.Statement, session)
	r := &resolver{Statement: s, session: session}
	if s.readsKeys() {
		r.arrays = newKeyArrays(parsed.Statement)
	}
	syntax.Visitor{Query: r.declare, Select: r.selection, Expr: r.expr, Table: r.table}.Walk(parsed.Statement)
	if r.err != nil {
		return nil, r.err
	}
	return parsed, nil
}

// resolver changes a tree from its root to its leaves, so it does not visit the parts that it removes.
type resolver struct {
	*Statement
	session *SessionValues
	err     *syntax.Error // the first in the text
	from    *bool         // see hasFrom; nil until it is called
	arrays  *keyArrays    // nil unless the statement reads keys
	grouping
}

func (r *resolver) selection(s *syntax.Select) {
	if r.groupBy(s); r.arrays != nil {
		r.arrays.expand(s)
	}
	for i := range s.Items {
		s.Items[i].Value = relationName(s.Items[i].Value)
	}
}

func (r *resolver) fail(err *syntax.Error) {
	if r.err == nil || err.From <= r.err.From {
		r.err = err
	}
}

func (r *resolver) expr(e *syntax.Expr) bool {
	for next := *e; next != nil; next = r.replacement(next) {
		*e = next
	}
	return true
}

// replacement returns the expression that takes the place of e, or nil if e remains.
func (r *resolver) replacement(e syntax.Expr) syntax.Expr {
	if r.arrays != nil {
		if out := r.arrays.replacement(e); out != nil {
			return out
		}
	}
	switch e := e.(type) {
	case *syntax.Invalid:
		r.fail(e.Err)
	case *syntax.Column:
		if name := niladicName(e); name != "" && (name != "user" || !r.hasFrom()) {
			return r.sessionValue(e, name)
		}
		e.Parts = withoutSystemSchemas(e.Parts)
	case *syntax.Star:
		e.Table = withoutSystemSchemas(e.Table)
	case *syntax.Cast:
		if table, ok := stringOf(e.Value); ok && e.Type.Name == "REGCLASS" {
			return r.tableOID(e, table)
		}
		if functionTable(e) == RelationNames {
			return e.Value
		}
		if e.Type.Name == "STRING" || e.Type.Name == "VARCHAR" {
			e.Value = relationName(e.Value)
		}
	case *syntax.Call:
		if !e.Operator {
			return r.call(e)
		}
		if e.Name.Text == "COLLATE" {
			if name, _ := stringOf(e.Args[1]); slices.Contains([]string{"c", "posix", "default", "ucs_basic"}, strings.ToLower(name)) {
				return e.Args[0]
			}
		}
	case *syntax.Subquery:
		return r.subquery(e)
	case *syntax.In:
		switch {
		case e.Query == nil:
		case isEmpty(e.Query):
			e.Query = r.emptyQuery(e.Query)
		case e.By == "" && r.readsSearchPath(e.Query):
			e.List, e.Query = []syntax.Expr{literalAt(e.Query, "TEXT", publicSchema)}, nil
		}
	}
	return nil
}

func (r *resolver) subquery(e *syntax.Subquery) syntax.Expr {
	s := plainSelect(e.Query)
	switch {
	case e.Exists && isEmpty(e.Query):
		return literalAt(e, "BOOLEAN", "FALSE")
	case e.Exists:
	case isNull(e.Query):
		return literalAt(e, "NULL", "")
	case s != nil && len(s.Items) == 1 && columnName(s.Items[0].Value) == "typcollation": // a correlated subquery, which Weir cannot run
		return literalAt(e, "NUMBER", "0")
	case r.readsSearchPath(e.Query):
		return literalAt(e, "TEXT", publicSchema)
	}
	return nil
}

func (r *resolver) table(table *syntax.Table) bool {
	if *table = catalogOfCall(*table); r.arrays != nil {
		*table = r.arrays.table(*table)
	}
	switch t := (*table).(type) {
	case *syntax.TableName:
		t.Parts = withoutSystemSchemas(t.Parts)
	case *syntax.TableQuery:
		if isEmpty(t.Query) {
			t.Query = r.emptyQuery(t.Query)
		} else if enumeratesSearchPath(t.Query) {
			t.Query = constantQuery(t, nil, namedItem(literalAt(t, "NUMBER", "1"), "r"), namedItem(literalAt(t, "TEXT", publicSchema), "nspname"))
		}
	}
	return true
}

// withoutSystemSchemas removes the qualifier pg_catalog from a name, and joins information_schema with the name after it.
// Rewrite checks all other schemas.
func withoutSystemSchemas(parts []syntax.Name) []syntax.Name {
	for i := 0; i < len(parts)-1; i++ {
		switch next := &parts[i+1]; strings.ToLower(parts[i].Text) {
		case "information_schema":
			next.From, next.Text = parts[i].From, CatalogName(Table{parts[i].Text, next.Text})
			fallthrough
		case "pg_catalog":
			return slices.Delete(parts, i, i+1)
		}
	}
	return parts
}

// hasFrom reports whether the statement has a FROM clause, in which case the word user is a column.
func (r *resolver) hasFrom() bool {
	if r.from == nil {
		r.from = new(bool)
		syntax.Visitor{Table: func(*syntax.Table) bool { *r.from = true; return false }}.Walk(r.tree())
	}
	return *r.from
}

// readsSearchPath recognizes the subquery with which Grafana lists the schemas of the search path.
func (r *resolver) readsSearchPath(q *syntax.Query) bool {
	const setting = "search_path"
	return plainSelect(q) != nil && strings.Contains(r.Text[q.From:q.To], setting) && contains(q, func(e syntax.Expr) bool {
		s, _ := stringOf(e)
		return s == setting
	})
}

// enumeratesSearchPath recognizes the subquery with which the JDBC driver numbers the schemas:
// (SELECT s.r, (current_schemas(false))[s.r] AS nspname FROM generate_series(...) AS s(r)).
func enumeratesSearchPath(q *syntax.Query) bool {
	s := plainSelect(q)
	if s == nil || len(s.Items) != 2 || itemName(s.Items[0]) != "r" || itemName(s.Items[1]) != "nspname" {
		return false
	}
	series, ok := s.From.(*syntax.TableCall)
	return ok && series.Name.Text == "GENERATE_SERIES" && contains(s, func(e syntax.Expr) bool { return functionName(e) == "current_schemas" })
}

// plainSelect returns the body of a query without WITH and set operations, and otherwise nil.
func plainSelect(q *syntax.Query) *syntax.Select {
	if s, ok := q.Body.(*syntax.Select); ok && len(q.With) == 0 {
		return s
	}
	return nil
}

// columnName returns the last part of a column reference, or an empty string for any other expression.
func columnName(e syntax.Expr) string {
	if c, ok := e.(*syntax.Column); ok {
		return lastName(c.Parts)
	}
	return ""
}

// itemName returns the alias of an item or the name of its column, and otherwise an empty string.
func itemName(it syntax.Item) string {
	if it.As != nil {
		return it.As.Text
	}
	return columnName(it.Value)
}

func namedItem(value syntax.Expr, name string) syntax.Item {
	return syntax.Item{Value: value, As: &syntax.Name{Span: value.At(), Text: name}}
}

// constantQuery returns a query without FROM. The condition can be nil.
func constantQuery(at syntax.Node, where syntax.Expr, items ...syntax.Item) *syntax.Query {
	s := &syntax.Select{Items: items, Where: where}
	s.Span = at.At()
	return &syntax.Query{Span: s.Span, Body: s}
}
