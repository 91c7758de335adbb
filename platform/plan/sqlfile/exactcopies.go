package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

// Some database types have values that their SQL types cannot represent, such as infinity. If a script only copies such a
// column between databases of the same kind, no expression depends on its type, so both ends are inferred as STRING.

// copiedTextComment marks such a column in a stored script.
const copiedTextComment = "copied as text"

// tableColumn identifies a column by the flat name of its table.
type tableColumn struct{ table, column string }

// columnCopy is a column that an INSERT statement forwards unchanged.
type columnCopy struct {
	from, to tableColumn
	asText   bool // both have the same type, which is exact only as text
}

// textColumns returns the columns to infer as STRING. Columns of the previous script keep their SQL types, because a change
// would invalidate state.
func (in *inference) textColumns(statements, previous []syntax.Statement) map[tableColumn]bool {
	if len(in.catalogs) == 0 {
		return nil
	}
	var copies []columnCopy
	typedTables, defined := map[string]bool{}, map[string]bool{}
	for _, s := range statements {
		defined[makes(s)] = true
	}
	for _, s := range statements {
		columns := in.copiedColumns(s, defined)
		if copies = append(copies, columns...); columns == nil {
			for _, name := range syntax.Reads(s) {
				typedTables[name] = true
			}
		}
	}
	typed, text := typedColumns(previous), map[tableColumn]bool{}
	isTyped := func(c tableColumn) bool { return typed[c] || typedTables[c.table] }
	for remaining := -1; remaining != len(copies); { // a column can be part of several copies
		remaining = len(copies)
		copies = slices.DeleteFunc(copies, func(c columnCopy) bool {
			if c.asText && !isTyped(c.from) && !isTyped(c.to) {
				return false
			}
			typed[c.from], typed[c.to] = true, true
			return true
		})
	}
	for _, c := range copies {
		text[c.from], text[c.to] = true, true
	}
	return text
}

// typedColumns returns the columns that a stored script does not copy as text.
func typedColumns(statements []syntax.Statement) map[tableColumn]bool {
	typed := map[tableColumn]bool{}
	for _, s := range statements {
		if t, ok := s.(*syntax.CreateTable); ok {
			for _, c := range t.Columns {
				typed[tableColumn{last(t.Name), c.Name.Text}] = c.Comment != copiedTextComment
			}
		}
	}
	return typed
}

// copiedColumns returns nil unless a statement only copies columns between catalog tables that the script does not define.
func (in *inference) copiedColumns(s syntax.Statement, defined map[string]bool) (copies []columnCopy) {
	insert, ok := s.(*syntax.Insert)
	if !ok || len(insert.Partition) > 0 {
		return nil
	}
	from, items := plainSelect(insert.Query)
	to := last(insert.Into)
	if from == "" || defined[from] || defined[to] {
		return nil
	}
	sourceKind, source := in.describeCatalogTable(from)
	targetKind, target := in.describeCatalogTable(to)
	if source.Columns == nil || target.Columns == nil || sourceKind != targetKind {
		return nil
	}
	read, written := selectedColumns(items, source.Columns.Names()), target.Columns.Names()
	if len(insert.Columns) > 0 {
		written = nil
		for _, name := range insert.Columns {
			written = append(written, name.Text)
		}
	}
	if len(read) != len(written) {
		return nil
	}
	for i := range read {
		a, b := source.Columns.Index(read[i]), target.Columns.Index(written[i])
		if a < 0 || b < 0 {
			return nil
		}
		asText := slices.Contains(source.ExactAsText, read[i]) && slices.Contains(target.ExactAsText, written[i]) &&
			source.Columns.Fields[a].Type.String() == target.Columns.Fields[b].Type.String()
		copies = append(copies, columnCopy{tableColumn{from, read[i]}, tableColumn{to, written[i]}, asText})
	}
	return copies
}

// plainSelect returns the table and the select list of a query that has no other clauses.
func plainSelect(q *syntax.Query) (table string, items []syntax.Item) {
	s, ok := q.Body.(*syntax.Select)
	if !ok || len(q.With)+len(q.Order)+len(s.Windows)+len(s.DistinctOn) > 0 || s.Distinct || s.Grouped || s.Where != nil || s.Having != nil || s.Qualify != nil {
		return "", nil
	}
	from, ok := s.From.(*syntax.TableName)
	if !ok || from.AsOf != nil || len(from.Columns) > 0 {
		return "", nil
	}
	return last(from.Parts), s.Items
}

// selectedColumns expands a select list. It returns nil if the list contains an expression.
func selectedColumns(items []syntax.Item, all []string) (names []string) {
	for _, item := range items {
		switch v := item.Value.(type) {
		case *syntax.Star:
			names = append(names, all...)
		case *syntax.Column:
			names = append(names, last(v.Parts))
		default:
			return nil
		}
	}
	return names
}

// describeCatalogTable returns no columns for other tables, or after an error, which elements reports later.
func (in *inference) describeCatalogTable(name string) (kind string, d connector.Description) {
	c, ref := in.catalogs.find(name)
	if c == nil || in.failed || len(in.described) >= MaxInferredTables {
		return "", d
	}
	kind, options := describable(c.define(&syntax.CreateTable{Name: []syntax.Name{{Text: name}}}, ref, c.changes))
	d, _ = in.describeOnce(kind, options)
	return kind, d
}
