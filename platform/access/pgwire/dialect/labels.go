package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// unnamed is the label of a column without a name.
const unnamed = "?column?"

// resultItems returns the select list that names the columns of a query, or nil if it has none.
func resultItems(q *syntax.Query) []syntax.Item {
	for body := q.Body; ; {
		switch b := body.(type) {
		case *syntax.Select:
			return b.Items
		case *syntax.SetOperation:
			body = b.Left
		case *syntax.Nested:
			body = b.Query.Body
		default:
			return nil
		}
	}
}

// Labels maps the names that Weir generated for unnamed result columns to the names that PostgreSQL would use. If columns
// is nil, it returns a name for each item of the select list.
func (s *Statement) Labels(columns []string) []string {
	q := s.query()
	if q == nil {
		return columns
	}
	items, out := resultItems(q), slices.Clone(columns)
	if columns == nil {
		out = make([]string, len(items))
	}
	var stars []int
	for i, it := range items {
		if _, star := it.Value.(*syntax.Star); star {
			stars = append(stars, i)
		}
	}
	for i, it := range items {
		at := i
		if len(stars) > 0 && i >= stars[0] {
			if at = len(out) - len(items) + i; i <= stars[len(stars)-1] {
				continue
			}
		}
		switch {
		case at < 0 || at >= len(out) || len(stars) == 0 && len(items) != len(out):
		case out[at] == "" || strings.HasPrefix(out[at], "EXPR$"):
			out[at] = itemLabel(it)
		case it.HasKeyword() && !quoted(it.As):
			out[at] = strings.ToLower(it.As.Text)
		}
	}
	return out
}

func itemLabel(it syntax.Item) string {
	if it.As != nil {
		return it.As.Text
	}
	name, _ := label(it.Value)
	return name
}

// label returns the name of a column. A cast keeps the name of its operand only if that is the name of an object.
func label(e syntax.Expr) (name string, object bool) {
	switch e := e.(type) {
	case *syntax.Column:
		if name := niladicName(e); name != "" {
			return name, true
		}
		return lastName(e.Parts), true
	case *syntax.Call:
		switch {
		case !e.Operator:
			return functionName(e), true
		case e.Name.Text == "COLLATE":
			return label(e.Args[0])
		case e.Name.Text == "JSON OF PARTS": // the parser expands these aggregates
			bracket, _ := stringOf(e.Args[0])
			return map[string]string{"[": "json_arrayagg", "{": "json_objectagg"}[bracket], true
		}
	case *syntax.Cast:
		if e.Try {
			return "try_cast", true
		}
		if name, object := label(e.Value); object {
			return name, true
		}
		return TypeOf(strings.TrimSuffix(typeName(e.Type), Array)).Internal, false
	case *syntax.Case:
		return "case", false
	case *syntax.Subquery:
		if e.Exists {
			return "exists", true
		}
	case *syntax.Items:
		if e.Kind != "MAP" {
			return strings.ToLower(e.Kind), true
		}
	}
	return unnamed, false
}
