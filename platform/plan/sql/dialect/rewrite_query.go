package dialect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Rewrite changes a resolved query, in place, so that it returns what PostgreSQL returns or fails.
// Operators, casts and the functions that both systems have are replaced by the operations of
// expr.PostgresPrefix. Functions that only Weir has keep their meaning. The database is the namespace
// of the connection. Other statements than queries and their EXPLAIN do not change.
func Rewrite(statement syntax.Statement, database string) *syntax.Error {
	if explain, ok := statement.(*syntax.Explain); ok {
		return Rewrite(explain.What, database)
	}
	show, ok := statement.(*syntax.Show)
	if !ok {
		return nil
	}
	q := show.Query
	r := &rewriter{database: database, done: map[syntax.Expr]syntax.Expr{}}
	r.query(q)
	if s, ok := q.Body.(*syntax.Select); ok {
		for _, it := range s.Items {
			if row, ok := it.Value.(*syntax.Items); ok && row.Kind == "ROW" {
				r.reject(row, "a row constructor as a result column")
			}
		}
	}
	q.Postgres = true
	return r.err
}

type rewriter struct {
	database string
	// done has the expressions already rewritten: the parser shares the operand of BETWEEN.
	done map[syntax.Expr]syntax.Expr
	err  *syntax.Error
}

func (r *rewriter) reject(at syntax.Expr, format string, args ...any) syntax.Expr {
	if r.err == nil {
		r.err = &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...) + " is not supported on the PostgreSQL port"}
	}
	return at
}

func (r *rewriter) query(q *syntax.Query) {
	for i := range q.With {
		r.subquery(q.With[i].Query)
	}
	if s, ok := q.Body.(*syntax.Select); ok {
		nameItems(s)
		for _, o := range q.Order {
			if _, bare := o.By.(*syntax.Column); !bare {
				r.preferInputColumns(s, o.By)
			}
		}
	}
	r.body(q.Body)
	r.order(q.Order)
	q.Limit, q.Skip = r.rowCount(q.Limit), r.rowCount(q.Skip)
}

// subquery rewrites a query that is read as a table. PostgreSQL keeps the order of its rows,
// which the engine does only if the query has LIMIT or OFFSET.
func (r *rewriter) subquery(q *syntax.Query) {
	if r.query(q); len(q.Order) > 0 && q.Limit == nil && q.Skip == nil {
		q.Skip = literalAt(q, "NUMBER", "0")
	}
}

// rowCount rewrites the argument of LIMIT or OFFSET, where NULL is the same as none.
func (r *rewriter) rowCount(e syntax.Expr) syntax.Expr {
	value := e
	if c, ok := e.(*syntax.Cast); ok {
		value = c.Value
	}
	if l, ok := value.(*syntax.Literal); e == nil || ok && l.Kind == "NULL" {
		return nil
	}
	return castTo(r.expr(e), syntax.Type{Name: "BIGINT"})
}

// order sorts NULL as the largest value, unless the query specifies otherwise.
func (r *rewriter) order(order []syntax.Order) {
	for i := range order {
		o := &order[i]
		if o.By = r.expr(o.By); o.NullsLast == nil {
			last := !o.Descending
			o.NullsLast = &last
		}
	}
}

func (r *rewriter) body(body syntax.Body) {
	switch b := body.(type) {
	case *syntax.Nested:
		r.query(b.Query)
	case *syntax.SetOperation:
		r.body(b.Left)
		r.body(b.Right)
		matchable(b.Left)
		matchable(b.Right)
	case *syntax.Values:
		r.values(b.Rows)
	case *syntax.Select:
		nameItems(b)
		for _, e := range b.DistinctOn {
			if _, bare := e.(*syntax.Column); !bare {
				r.preferInputColumns(b, e)
			}
		}
		b.DistinctOn = r.list(b.DistinctOn)
		for i := range b.Items {
			switch value := r.expr(b.Items[i].Value); value.(type) {
			case *syntax.Star, *syntax.Column, *syntax.Items:
				b.Items[i].Value = value
			default:
				b.Items[i].Value = postgres(value, "OUTPUT", value)
			}
		}
		r.table(b.From)
		b.Where, b.Having, b.Qualify = r.expr(b.Where), r.expr(b.Having), r.expr(b.Qualify)
		b.Group = r.list(b.Group)
		for i := range b.Windows {
			r.window(&b.Windows[i].Over)
		}
	}
}

// values gives NULL and string literals the type of the first other value in their column.
func (r *rewriter) values(rows [][]syntax.Expr) {
	untyped := func(e syntax.Expr) bool {
		l, ok := e.(*syntax.Literal)
		return ok && (l.Kind == "NULL" || l.Kind == "TEXT")
	}
	typed := map[int]syntax.Expr{}
	for _, row := range rows {
		for i, e := range row {
			if typed[i] == nil && !untyped(e) {
				typed[i] = r.expr(e)
			}
		}
	}
	for _, row := range rows {
		for i, e := range row {
			value := r.expr(e)
			if untyped(e) && typed[i] != nil {
				value = postgres(e, "UNIFY", value, typed[i])
			}
			row[i] = postgres(e, "OUTPUT", value)
		}
	}
}

// matchable prepares the columns of a query that the engine converts to a common type with those
// of another one, so that it does not round them.
func matchable(body syntax.Body) {
	switch b := body.(type) {
	case *syntax.Nested:
		matchable(b.Query.Body)
	case *syntax.Select:
		for i := range b.Items {
			it := &b.Items[i]
			if _, star := it.Value.(*syntax.Star); star || b.Distinct {
				continue
			}
			if c, ok := it.Value.(*syntax.Column); ok && it.As == nil {
				it.As = &c.Parts[len(c.Parts)-1]
			}
			it.Value = postgres(it.Value, "MATCHABLE", it.Value)
		}
	}
}

func (r *rewriter) window(w *syntax.Over) {
	w.Partition = r.list(w.Partition)
	r.order(w.Order)
}

func (r *rewriter) table(table syntax.Table) {
	switch t := table.(type) {
	case *syntax.TableName:
		r.checkQualifier(t)
	case *syntax.TableQuery:
		if t.Lateral {
			r.query(t.Query)
		} else {
			r.subquery(t.Query)
		}
	case *syntax.Join:
		r.table(t.Left)
		r.table(t.Right)
		t.On = r.expr(t.On)
	case *syntax.Match:
		r.table(t.Of)
	case *syntax.TableCall:
		for i := range t.Args {
			r.table(t.Args[i].Table)
			t.Args[i].Value = r.expr(t.Args[i].Value)
		}
	}
}

// checkQualifier rejects a table in another database or schema. The engine ignores qualifiers, so it would read the
// table of the same name in this namespace.
func (r *rewriter) checkQualifier(t *syntax.TableName) {
	var parts []string
	for _, part := range t.Parts[:len(t.Parts)-1] {
		parts = append(parts, strings.ToLower(part.Text))
	}
	qualifier, database := strings.Join(parts, "."), strings.ToLower(r.database)
	local := []string{"", publicSchema, database, database + "." + publicSchema, "default_database", "default_catalog.default_database"}
	if r.database == defaultDatabase {
		local = append(local, "postgres."+publicSchema)
	}
	if r.err == nil && !slices.Contains(local, qualifier) {
		r.err = &syntax.Error{
			Span:    t.At(),
			Message: fmt.Sprintf("relation %q does not exist in database %q", qualifier+"."+t.Parts[len(parts)].Text, r.database),
			Hint:    "all tables are in the schema public; to read another namespace, connect to it as the database",
		}
	}
}

// defaultDatabase is the namespace that clients also reach under the name postgres.
const defaultDatabase = "default"

// nameItems names casts of columns, function calls, CASE and subqueries as PostgreSQL does, so that ORDER BY and
// outer queries can refer to them.
func nameItems(s *syntax.Select) {
	for i := range s.Items {
		it := &s.Items[i]
		name := implicitName(it.Value)
		if _, column := it.Value.(*syntax.Column); it.As != nil || column || name == "" || slices.ContainsFunc(s.Items, func(other syntax.Item) bool {
			_, star := other.Value.(*syntax.Star)
			return star || other.Value != it.Value && (other.As != nil && other.As.Text == name || other.As == nil && implicitName(other.Value) == name)
		}) {
			continue
		}
		it.As = &syntax.Name{Span: it.Value.At(), Text: name}
	}
}

func implicitName(e syntax.Expr) string {
	switch e := e.(type) {
	case *syntax.Column:
		return e.Parts[len(e.Parts)-1].Text
	case *syntax.Cast:
		return implicitName(e.Value)
	case *syntax.Case:
		return implicitName(e.Else)
	case *syntax.Subquery:
		if s, ok := e.Query.Body.(*syntax.Select); ok && !e.Exists && len(s.Items) == 1 {
			if as := s.Items[0].As; as != nil {
				return as.Text
			}
			return implicitName(s.Items[0].Value)
		}
	case *syntax.Call:
		if e.Name.Text == "AT TIME ZONE" {
			return zoneLabel
		}
		if !e.Operator {
			return strings.ToLower(e.Name.Text)
		}
	}
	return ""
}

// preferInputColumns qualifies the names in an ORDER BY expression that are also result columns.
// PostgreSQL resolves them in the input, and the engine in the result.
func (r *rewriter) preferInputColumns(s *syntax.Select, e syntax.Expr) {
	var operands []syntax.Expr
	switch e := e.(type) {
	case *syntax.Call:
		if !isAggregate(e.Name.Text) {
			operands = e.Args
		}
	case *syntax.Cast:
		operands = []syntax.Expr{e.Value}
	case *syntax.In:
		operands = append([]syntax.Expr{e.Value}, e.List...)
	case *syntax.Case:
		operands = []syntax.Expr{e.Operand, e.Else}
		for _, w := range e.Whens {
			operands = append(operands, w.If, w.Then)
		}
	case *syntax.Column:
		if len(e.Parts) > 1 || !slices.ContainsFunc(s.Items, func(it syntax.Item) bool {
			c, same := it.Value.(*syntax.Column)
			return it.As != nil && it.As.Text == e.Parts[0].Text && (!same || implicitName(c) != it.As.Text)
		}) {
			return
		}
		if table := tableName(s.From); table != nil {
			e.Parts = []syntax.Name{{Span: e.Span, Text: table.Text}, e.Parts[0]}
		} else {
			r.reject(e, "an ORDER BY expression with the unqualified name of the result column %s", e.Parts[0].Text)
		}
	}
	for _, operand := range operands {
		r.preferInputColumns(s, operand)
	}
}

func tableName(table syntax.Table) *syntax.Name {
	switch t := table.(type) {
	case *syntax.TableName:
		if t.As == nil {
			return &t.Parts[len(t.Parts)-1]
		}
		return t.As
	case *syntax.TableQuery:
		return t.As
	}
	return nil
}
