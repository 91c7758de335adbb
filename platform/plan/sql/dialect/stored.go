package dialect

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// StoredQuery resolves and rewrites the query of a definition, which has no session. tables are the names that it reads, and
// types contains the types of their columns by name.
func StoredQuery(source *syntax.Source, tables []string, types map[string]string) (*syntax.Query, *syntax.Error) {
	var shows [2]*syntax.Show // for two sessions that have nothing in common
	for i := range shows {
		value, number := strconv.Itoa(i), uint32(i+1)
		parsed, err := (&Statement{Source: source}).Resolve(&SessionValues{
			User: value, Database: value, Process: number,
			Setting: func(string) string { return value },
			Table:   func(string) uint32 { return number },
			Type:    func(column string) string { return types[column] },
			Stored:  func(name string) bool { return types[name] != "" || slices.Contains(tables, name) },
		}, nil)
		if err != nil {
			return nil, err
		}
		shows[i] = parsed.Statement.(*syntax.Show)
	}
	q := shows[0].Query
	if syntax.Text(&syntax.Subquery{Query: q}) != syntax.Text(&syntax.Subquery{Query: shows[1].Query}) {
		return nil, &syntax.Error{Span: q.Span, Message: "a definition cannot depend on the session", Hint: "replace functions such as current_user and current_setting with constants"}
	}
	return q, Rewrite(shows[0], "")
}

// StoredLabels is Labels for the columns of a view, whose names must be distinct.
func StoredLabels(source *syntax.Source, columns []string) []string {
	if len(columns) == 0 {
		return nil
	}
	out := slices.Clone(columns)
	for i, label := range (&Statement{Source: source}).Labels(columns) {
		if label != unnamed && !slices.Contains(out, label) {
			out[i] = label
		}
	}
	return out
}
