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

// NameAt returns the name that starts at a byte of the statement.
func (s *Statement) NameAt(at int) (name string, role Role) {
	function := func(n syntax.Name) {
		if n.From == at {
			name, role = n.Text, FunctionName
		}
	}
	syntax.Visitor{
		Expr: func(e *syntax.Expr) bool {
			if c, ok := (*e).(*syntax.Call); ok && !c.Operator {
				function(c.Name)
			}
			return true
		},
		Table: func(t *syntax.Table) bool {
			if c, ok := (*t).(*syntax.TableCall); ok {
				function(c.Name)
			}
			return true
		},
		Name: func(n, _ *syntax.Name, r syntax.Role) {
			switch {
			case n.From != at:
			case slices.ContainsFunc(s.Tables(), func(t Table) bool { return t.Name == n.Text }):
				name, role = n.Text, TableName
			case r != syntax.Qualifier:
				name, role = n.Text, ColumnName
			}
		},
	}.Walk(s.tree())
	if look, ok := s.tree().(*syntax.Look); ok && len(look.Name) > 0 && look.Name[len(look.Name)-1].From == at {
		return lastName(look.Name), TableName
	}
	return name, role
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
