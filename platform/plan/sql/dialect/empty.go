package dialect

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

//go:embed emptycatalogs.txt
var emptyCatalogText string

// emptyCatalogs maps the system catalogs that describe objects or statistics which Weir does not have to their columns.
// Clients query them with much of PostgreSQL's syntax, so a query that cannot have rows is answered without being planned.
var emptyCatalogs = sync.OnceValue(func() map[string][]string {
	catalogs := map[string][]string{}
	for line := range strings.Lines(emptyCatalogText) {
		if words := strings.Fields(line); words[0] != "#" {
			catalogs[words[0]] = words[1:]
		}
	}
	return catalogs
})

// CatalogName returns the name of a system catalog, which includes the schema only if that is information_schema.
func CatalogName(t Table) string {
	if strings.EqualFold(t.Schema, "information_schema") {
		return "information_schema." + strings.ToLower(t.Name)
	}
	return strings.ToLower(t.Name)
}

// EmptyCatalog returns the columns of a system catalog without rows, or nil for any other table. Each column is
// NAME:TYPE, or only the name for a STRING.
func EmptyCatalog(t Table) []string { return emptyCatalogs()[CatalogName(t)] }

// Empty reports whether the statement has no rows because it reads an empty system catalog.
func (s *Statement) Empty() bool {
	q := s.query()
	return q != nil && isEmpty(q)
}

// isEmpty reports whether a query has no rows because it reads an empty system catalog.
func isEmpty(q *syntax.Query) bool {
	return len(q.With) == 0 && readsNothing(q.Body) && !aggregates(q.Body)
}

// isNull reports whether a scalar subquery is NULL because it reads an empty system catalog. An aggregate of no rows is
// NULL too, except for a count.
func isNull(q *syntax.Query) bool {
	return len(q.With) == 0 && readsNothing(q.Body) && (!aggregates(q.Body) || !contains(q, func(e syntax.Expr) bool {
		return functionName(e) == "count" || functionName(e) == "coalesce"
	}))
}

// aggregates reports whether a query computes an aggregate function without GROUP BY, which returns a row even for no input.
func aggregates(body syntax.Body) (found bool) {
	switch b := body.(type) {
	case *syntax.SetOperation:
		return aggregates(b.Left) || aggregates(b.Right)
	case *syntax.Select:
		if len(b.Group) == 0 {
			outsideSubqueries(b, func(e syntax.Expr) { found = found || isAggregate(strings.ToUpper(functionName(e))) })
		}
	}
	return found
}

// readsNothing reports whether each SELECT of a query reads an empty table, other than by an outer join.
func readsNothing(body syntax.Body) bool {
	switch b := body.(type) {
	case *syntax.SetOperation:
		if b.Kind == "INTERSECT" {
			return readsNothing(b.Left) || readsNothing(b.Right)
		}
		return readsNothing(b.Left) && readsNothing(b.Right)
	case *syntax.Select:
		return isEmptyTable(b.From) || excludesPrimaryKeys(b.Where, b.From)
	}
	return false
}

// constraintTypes maps the columns that contain the type of a constraint to their catalog and their value for a primary key.
var constraintTypes = map[string]struct{ catalog, primary string }{
	"contype": {"pg_constraint", "p"}, "constraint_type": {"information_schema.table_constraints", "PRIMARY KEY"},
}

// excludesPrimaryKeys reports whether a condition requires another type of constraint, none of which Weir has.
func excludesPrimaryKeys(condition syntax.Expr, from syntax.Table) bool {
	var operands []syntax.Expr
	switch c := condition.(type) {
	case *syntax.Call:
		if c.Operator && c.Name.Text == "AND" {
			return excludesPrimaryKeys(c.Args[0], from) || excludesPrimaryKeys(c.Args[1], from)
		}
		if c.Operator && c.Name.Text == "=" {
			operands = c.Args
		}
	case *syntax.In:
		if !c.Not {
			operands = append([]syntax.Expr{c.Value}, c.List...)
		}
	}
	if len(operands) < 2 {
		return false
	}
	column, ok := constraintTypes[columnName(operands[0])]
	return ok && providesColumn(from, column.catalog, operands[0].(*syntax.Column)) && !slices.ContainsFunc(operands[1:], func(e syntax.Expr) bool {
		value, literal := stringOf(e)
		return !literal || value == column.primary
	})
}

// providesColumn reports whether a FROM clause contains a catalog that matches the qualifier of a column, if it has one.
func providesColumn(from syntax.Table, catalog string, c *syntax.Column) bool {
	switch t := from.(type) {
	case *syntax.TableName:
		return CatalogName(tableOf(t)) == catalog && (len(c.Parts) == 1 || c.Parts[len(c.Parts)-2].Text == tableName(t).Text)
	case *syntax.Join:
		return providesColumn(t.Left, catalog, c) || providesColumn(t.Right, catalog, c)
	}
	return false
}

func isEmptyTable(table syntax.Table) bool {
	switch t := table.(type) {
	case *syntax.TableName:
		return EmptyCatalog(tableOf(t)) != nil
	case *syntax.Invalid:
		return t.Name != nil && EmptyCatalog(tableOf(&syntax.TableName{Parts: t.Name})) != nil
	case *syntax.TableQuery:
		return isEmpty(t.Query)
	case *syntax.TableCall: // some catalogs are views of a function with the same name
		return EmptyCatalog(Table{Name: t.Name.Text}) != nil
	case *syntax.Join:
		return t.Kind != "RIGHT" && t.Kind != "FULL" && (isEmptyTable(t.Left) || t.Kind != "LEFT" && isEmptyTable(t.Right))
	}
	return false
}

// emptyQuery returns a query without rows that has the column names of q.
func (s *Statement) emptyQuery(q *syntax.Query) *syntax.Query {
	var items []syntax.Item
	for _, it := range s.selectList(s.tokenAt(q.From)) {
		items = append(items, namedItem(nullNumber.at(q), s.label(it)))
	}
	return constantQuery(q, no.at(q), items...)
}
