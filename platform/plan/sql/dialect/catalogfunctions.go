package dialect

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// The catalog tables that contain the results of functions. A call becomes a subquery over its table, which the planner turns
// into a hash join, so the cost is linear in the number of objects.
const (
	ViewDefinitions       = "pg_get_viewdef"
	ConstraintDefinitions = "pg_get_constraintdef"
	IndexDefinitions      = "pg_get_indexdef"
	RelationNames         = "pg_regclass" // for a cast of an OID to regclass
)

// The columns of these tables. No catalog has the same names, so they cannot hide the columns in an argument.
const (
	ObjectArgument = "argument_oid"
	ColumnArgument = "argument_column" // only in IndexDefinitions
	PrettyArgument = "argument_pretty" // only in IndexDefinitions
	FunctionResult = "function_result"
)

// functionTable returns the catalog table that contains the result of an expression, or an empty string.
func functionTable(e syntax.Expr) string {
	switch e := e.(type) {
	case *syntax.Cast:
		if name := columnName(e.Value); e.Type.Name == "REGCLASS" && (name == "oid" || name == "conindid" || strings.HasSuffix(name, "relid")) {
			return RelationNames
		}
	case *syntax.Call:
		switch name, n := functionName(e), len(e.Args); {
		case (name == ViewDefinitions || name == ConstraintDefinitions) && (n == 1 || n == 2), name == IndexDefinitions && (n == 1 || n == 3):
			return name
		}
	}
	return ""
}

// definition returns the subquery for a call of a function that has a catalog table.
func (r *resolver) definition(c *syntax.Call) syntax.Expr {
	table, object := functionName(c), c.Args[0]
	if name, ok := stringOf(object); ok && table == ViewDefinitions {
		if _, err := strconv.ParseUint(name, 10, 32); err != nil {
			object = r.tableOID(object, name)
		}
	}
	conditions := []syntax.Expr{isArgument(ObjectArgument, object)}
	if table == IndexDefinitions {
		column, pretty := numberAt(c, 0), no.at(c)
		if len(c.Args) > 1 {
			column, pretty = c.Args[1], c.Args[2]
		}
		conditions = append(conditions, isArgument(ColumnArgument, column), isArgument(PrettyArgument, pretty))
	}
	return functionResult(c, table, table, conditions...)
}

// relationName returns the name for a cast of a column to regclass, and any other expression unchanged. It applies where the
// value is printed. Elsewhere, the value is the OID.
func relationName(e syntax.Expr) syntax.Expr {
	if functionTable(e) != RelationNames {
		return e
	}
	oid := e.(*syntax.Cast).Value
	return functionResult(e, RelationNames, columnName(oid), isArgument(ObjectArgument, oid))
}

func isArgument(column string, value syntax.Expr) syntax.Expr {
	return syntax.Operator(value.At(), "=", columnAt(value, column), value)
}

// functionResult returns the subquery that selects a result from a table, under a label.
func functionResult(at syntax.Node, table, label string, conditions ...syntax.Expr) syntax.Expr {
	where := conditions[0]
	for _, c := range conditions[1:] {
		where = syntax.Operator(at.At(), "AND", where, c)
	}
	from := &syntax.TableName{Parts: []syntax.Name{{Span: at.At(), Text: table}}}
	from.Span = at.At()
	out := &syntax.Subquery{Query: constantQuery(at, where, namedItem(columnAt(at, FunctionResult), label))}
	out.Span, plainSelect(out.Query).From = at.At(), from
	return out
}

func columnAt(at syntax.Node, name string) syntax.Expr {
	c := &syntax.Column{Parts: []syntax.Name{{Span: at.At(), Text: name}}}
	c.Span = at.At()
	return c
}

// readsKeys reports whether a statement reads one of the catalogs that contain arrays of column numbers.
func (s *Statement) readsKeys() bool {
	return slices.ContainsFunc(s.Tables(), func(t Table) bool { return CatalogName(t) == "pg_index" || CatalogName(t) == "pg_constraint" })
}

// AggregatesNames reports whether one of the result columns of a query about keys has the type name[] in PostgreSQL. Sequelize
// depends on the type, because its driver decodes text[] but not name[].
func (s *Statement) AggregatesNames(column, columns int) bool {
	q := s.query()
	if q == nil || plainSelect(q) == nil || len(plainSelect(q).Items) != columns {
		return false
	}
	c, ok := plainSelect(q).Items[column].Value.(*syntax.Call)
	return ok && functionName(c) == "array_agg" && len(c.Args) == 1 && columnName(c.Args[0]) == "attname" && s.readsKeys()
}
