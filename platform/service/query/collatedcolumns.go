package query

import (
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/record/expr"
)

// A plan compares the collation keys of a column that has a collation, and an index contains those keys. To match conditions and
// orders with indexes, the keys are treated as a column of their own.

// keyColumnSeparator cannot occur in the name of a column.
const keyColumnSeparator = "\x00"

// keyColumn returns the name that stands for the collation keys of a column, or the column's own name if it has no collation.
func keyColumn(column, collation string) string {
	if collation == "" {
		return column
	}
	return column + keyColumnSeparator + collation
}

func indexedName(c view.IndexColumn) string { return keyColumn(c.Name, c.Collation) }

// columnOfKeys undoes keyColumn.
func columnOfKeys(name string) string {
	column, _, _ := strings.Cut(name, keyColumnSeparator)
	return column
}

// withKeyColumns replaces the collation keys of columns in an expression, which can be nil.
func withKeyColumns(n *expr.Node) *expr.Node {
	if n == nil || n.Op != expr.OpCall {
		return n
	}
	if n.Name == expr.CollationKey && bare(n.Args[0]).Op == expr.OpColumn {
		return expr.Column(keyColumn(bare(n.Args[0]).Name, n.Args[1].Value.Text), n.Type)
	}
	if n.Name != "AND" && n.Name != "OR" && n.Name != "=" && n.Name != expr.InList {
		if _, compares := inequalities[n.Name]; !compares {
			return n
		}
	}
	call := *n
	call.Args = make([]*expr.Node, len(n.Args))
	for i, argument := range n.Args {
		call.Args[i] = withKeyColumns(argument)
	}
	return &call
}
