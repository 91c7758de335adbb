package dialect

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Role is the kind of object that a name in a statement refers to.
type Role int

// The roles of names.
const (
	NoName Role = iota
	TableName
	FunctionName
	ColumnName
)

// NameAt returns the name that starts at a byte of the statement. Its role determines the SQLSTATE of an error, which is a
// released interface. A keyword or the type of a CAST therefore counts as a function or a column too.
func (s *Statement) NameAt(at int) (string, Role) {
	i := s.tokenAt(at)
	switch t, before, next := s.token(i), s.token(i-1), s.token(i+1); {
	case !t.IsName || t.Is("CAST", "CASE", "NOT", "NULL", "ARRAY", "INTERVAL", "TRUE", "FALSE") && !before.Is("AS") || before.Is("::"):
		return "", NoName
	case next.Is("(") && !before.Is("AS"):
		return t.Text, FunctionName
	case slices.ContainsFunc(s.Tables(), func(table Table) bool { return table.Name == t.Text }):
		return t.Text, TableName
	case next.Is(".") && !before.Is("AS"):
		return "", NoName
	default:
		return t.Text, ColumnName
	}
}

// OnlyTable returns the name or OID of the only table whose columns a catalog query can return.
// It recognizes a query over just one of the column catalogs whose WHERE clause requires
// table_name = 'name' or attrelid = 'oid', and otherwise returns false.
func (s *Statement) OnlyTable() (table string, ok bool) {
	listsColumns := func(t Table) bool { return t.Name == "pg_attribute" || t.Name == "columns" }
	q := s.query()
	if q == nil || plainSelect(q) == nil || len(slices.DeleteFunc(slices.Clone(s.Tables()), func(t Table) bool { return !listsColumns(t) })) != 1 {
		return "", false
	}
	body := plainSelect(q)
	if from, named := body.From.(*syntax.TableName); !named || !listsColumns(tableOf(from)) || len(from.Columns) > 0 {
		return "", false
	}
	return tableFilter(body.Where)
}

// tableFilter returns the value that a condition requires for the column that identifies a table.
func tableFilter(condition syntax.Expr) (string, bool) {
	c, ok := condition.(*syntax.Call)
	switch {
	case !ok || !c.Operator:
	case c.Name.Text == "AND":
		if table, ok := tableFilter(c.Args[1]); ok {
			return table, true
		}
		return tableFilter(c.Args[0])
	case c.Name.Text == "=" && (columnName(c.Args[0]) == "table_name" || columnName(c.Args[0]) == "attrelid"):
		return stringOf(c.Args[1])
	}
	return "", false
}
