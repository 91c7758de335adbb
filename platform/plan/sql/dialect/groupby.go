package dialect

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// maxAliasSearches limits the GROUP BY clauses of a statement that can name a result column, because each requires a search
// through the tables that its query reads.
const maxAliasSearches = 100

// grouping is the state of resolver.groupBy.
type grouping struct {
	common   map[string]*syntax.CommonTable // the WITH tables that have been declared so far
	searches int
	copies   map[*syntax.Select]int // how often a subquery occurs in repeated expressions
	bytes    int                    // the length of all repetitions
}

func (r *resolver) declare(q *syntax.Query) {
	for i := range q.With {
		if r.common == nil {
			r.common = map[string]*syntax.CommonTable{}
		}
		r.common[q.With[i].Name.Text] = &q.With[i]
	}
}

// groupBy replaces the position or the name of a result column in GROUP BY with the column's expression. A name is that
// of a result column only if the input has no such column.
func (r *resolver) groupBy(s *syntax.Select) {
	var aliases map[string]int
	var inputs map[string]bool
	repeated := map[int]int{}
	for i, e := range s.Group {
		item := -1
		if l, ok := e.(*syntax.Literal); ok && l.Kind == "NUMBER" {
			if n, err := strconv.Atoi(l.Text); err == nil && n >= 1 && n <= len(s.Items) {
				item = n - 1
			}
		} else if name := r.soleName(e); name != "" {
			if aliases == nil {
				aliases = aliasPositions(s)
			}
			n, ok := aliases[name]
			if !ok || r.session.Type(name) != "" {
				continue
			}
			if inputs == nil && r.searches < maxAliasSearches {
				inputs, r.searches = r.inputColumns(s), r.searches+1
			}
			if inputs != nil && !inputs[name] {
				item = n
			}
		}
		if item >= 0 {
			s.Group[i] = s.Items[item].Value
			repeated[item]++
		}
	}
	r.countRepetitions(s, repeated)
}

// soleName returns the text of an expression that is one name or keyword, such as UNKNOWN, and otherwise an empty string.
func (r *resolver) soleName(e syntax.Expr) string {
	if c, ok := e.(*syntax.Column); ok && len(c.Parts) == 1 {
		return c.Parts[0].Text
	}
	if t := r.token(r.tokenAt(e.At().From)); t.IsName && t.Span == e.At() {
		return t.Text
	}
	return ""
}

func aliasPositions(s *syntax.Select) map[string]int {
	out := map[string]int{}
	for i, it := range slices.Backward(s.Items) {
		if it.As != nil {
			out[it.As.Text] = i
		}
	}
	return out
}

// countRepetitions fails if the statement is too long with its repeated expressions written out. A repetition in a
// subquery of a repeated expression counts once for each copy.
func (r *resolver) countRepetitions(s *syntax.Select, repeated map[int]int) {
	outer := max(1, r.copies[s])
	for item, times := range repeated {
		value := s.Items[item].Value
		if r.bytes += outer * times * (value.At().To - value.At().From); r.bytes > syntax.MaxTextBytes {
			r.fail(&syntax.Error{Span: s.Span, Message: fmt.Sprintf("the expressions that GROUP BY repeats exceed the limit of %d bytes", syntax.MaxTextBytes)})
			return
		}
		syntax.Visitor{Select: func(inner *syntax.Select) {
			if r.copies == nil {
				r.copies = map[*syntax.Select]int{}
			}
			r.copies[inner] = outer * (times + 1)
		}}.Walk(value)
	}
}

// inputColumns returns the names that the subqueries, column lists and WITH tables in the FROM clause of a query define,
// and those that the query already uses as input columns.
func (r *resolver) inputColumns(s *syntax.Select) map[string]bool {
	names, searched := map[string]bool{}, map[*syntax.CommonTable]bool{}
	used := func(e syntax.Expr) { names[columnName(e)] = true }
	for _, it := range s.Items {
		outsideSubqueries(it.Value, used)
	}
	outsideSubqueries(s.Where, used)
	for pending := []syntax.Node{s.From}; len(pending) > 0; pending = pending[1:] {
		syntax.Visitor{Name: func(n, _ *syntax.Name, role syntax.Role) {
			names[n.Text] = names[n.Text] || role == syntax.ColumnAlias
			if t := r.common[n.Text]; t != nil && role == syntax.Relation && !searched[t] && t.Query.To <= s.Span.From {
				searched[t], pending = true, append(pending, t.Query)
				for _, column := range t.Columns {
					names[column.Text] = true
				}
			}
		}}.Walk(pending[0])
	}
	return names
}
