package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Clients read columns by label, so the labels of release 9edf33cb must not change. They equal PostgreSQL's for columns,
// calls, casts and CASE. They depend on the tokens of a select list and not on its tree: an expression that ends in a word,
// such as NULL or ts + interval '1' day, is labeled with that word.

// unnamed is the label of a column without a name.
const unnamed = "?column?"

// zoneLabel is the label of AT TIME ZONE.
const zoneLabel = "timezone"

// item is an item of a select list.
type item struct {
	from, to int    // the tokens before the alias
	alias    string // or the last word, if that is in the position of an alias
}

var (
	// listEnds are the keywords that end a select list.
	listEnds = strings.Fields("FROM WHERE GROUP HAVING ORDER LIMIT OFFSET FETCH UNION EXCEPT INTERSECT WINDOW FOR JOIN LEFT RIGHT FULL INNER CROSS NATURAL ON USING")
	// connectives are the keywords that an alias cannot follow.
	connectives = strings.Fields("AND OR NOT IS IN LIKE BETWEEN DISTINCT THEN ELSE WHEN CASE")
)

// Labels maps the names that Weir generated for unnamed result columns to their labels. If columns is nil, it returns a
// label for each item of the select list.
func (s *Statement) Labels(columns []string) []string {
	if s.tree() == nil { // only the parser limits the nesting of casts
		return columns
	}
	first := 0
	for first < len(s.tokens()) && !s.token(first).Is("SELECT") {
		first = s.after(first)
	}
	if first >= len(s.tokens()) {
		return s.copiedColumns(columns)
	}
	items, out, star := s.selectList(first), slices.Clone(columns), -1
	if columns == nil {
		out = make([]string, len(items))
	}
	for i, it := range items {
		if s.token(it.to-1).Is("*") && (it.to-1 == it.from || s.token(it.to-2).Is(".")) {
			star = i
		}
	}
	for i, it := range items {
		at := i
		if star >= 0 && i >= star {
			at = len(out) - len(items) + i
		}
		switch alias := s.token(it.to + 1); {
		case i == star || at < 0 || at >= len(out) || star < 0 && len(items) != len(out):
		case out[at] == "" || strings.HasPrefix(out[at], "EXPR$"):
			out[at] = s.label(it)
		case s.token(it.to).Is("AS") && alias.Keyword != "":
			out[at] = strings.ToLower(alias.Text)
		}
	}
	return out
}

// copiedColumns is Labels for a statement without the keyword SELECT, such as the table and the columns of COPY.
func (s *Statement) copiedColumns(columns []string) []string {
	if q := s.query(); columns == nil && q != nil && plainSelect(q) != nil {
		for _, it := range plainSelect(q).Items {
			columns = append(columns, itemName(it))
		}
	}
	return columns
}

// after returns the index that follows a token, or that follows its closing bracket.
func (s *Statement) after(i int) int { return max(i, s.token(i).Closing) + 1 }

// selectList returns the items that follow the keyword SELECT at a token.
func (s *Statement) selectList(keyword int) (items []item) {
	from := keyword + 1
	if s.token(from).Is("DISTINCT", "ALL") {
		from++
	}
	if s.token(from).Is("ON") {
		from = s.after(from + 1)
	}
	for i := from; ; i = s.after(i) {
		t := s.token(i)
		name := i > from && s.token(i-1).Is(".") || t.Is("LEFT", "RIGHT", "GROUP") && s.token(i+1).Is("(")
		ends := i >= len(s.tokens()) || t.Is(")") || t.Is(listEnds...) && !name
		if i > from && (ends || t.Is(",")) {
			items = append(items, s.item(from, min(i, len(s.tokens()))))
		}
		if ends {
			return items
		}
		if t.Is(",") {
			from = i + 1
		}
	}
}

// item separates an expression from its alias.
func (s *Statement) item(from, to int) item {
	switch last, before := s.token(to-1), s.token(to-2); {
	case to-from < 2 || !last.IsName || last.Is("END"):
	case before.Is("AS"):
		return item{from, to - 2, last.Text}
	case last.Is("PRECISION") && before.Is("DOUBLE"), last.Is("VARYING"), last.Is("ZONE") && before.Is("TIME"), before.Is("OVER"):
	case before.Is("ZONE") && s.token(to-4).Is("AT"):
	case !before.IsSymbol() && !before.Is(connectives...), before.Is(")", "]"):
		return item{from, to - 1, last.Text}
	}
	return item{from: from, to: to}
}

func (s *Statement) label(it item) string {
	if it.alias != "" {
		return it.alias
	}
	from, to := it.from, it.to
	for i := from; i < to; i = s.after(i) {
		if s.token(i).Is("::") {
			return s.castLabel(from, i, to)
		}
		if s.token(i).Is("AT") && s.token(i+1).Is("TIME") && i+4 == to {
			return zoneLabel
		}
		if i > from && s.token(i-1).Is(")") && s.afterCallClauses(i) == to {
			to = i
		}
	}
	if from+2 < to && s.token(from).Is("PG_CATALOG") && s.token(from+1).Is(".") {
		from += 2
	}
	first := s.token(from)
	word, bracketed := first.IsName && first.Keyword != "", from+1 < to && s.token(from+1).Closing == to-1
	switch {
	case first.Is("CASE"):
		return "case"
	case first.Is("CAST") && bracketed:
		for as := from + 2; as < to; as = s.after(as) {
			if s.token(as).Is("AS") {
				return s.castLabel(from+2, as, to-1)
			}
		}
	case word && bracketed && (s.token(from+1).Is("(") || first.Is("ARRAY")), word && from+1 == to && slices.Contains(niladic, strings.ToLower(first.Text)):
		return strings.ToLower(first.Text)
	}
	for from+2 < to && s.token(from).IsName && s.token(from+1).Is(".") {
		from += 2
	}
	if from+1 == to && s.token(from).IsName {
		return s.token(from).Text
	}
	return unnamed
}

// afterCallClauses returns the index that follows the WITHIN GROUP, FILTER and OVER clauses at a token.
func (s *Statement) afterCallClauses(i int) int {
	if s.token(i).Is("WITHIN") && s.token(i+1).Is("GROUP") {
		i = s.after(i + 2)
	}
	for clauses := 0; clauses < 2 && s.token(i).Is("FILTER", "OVER"); clauses++ {
		i = s.after(i + 1)
	}
	return i
}

// castLabel returns the label of an expression whose first :: or AS is at a token: that of the operand, or else the last type.
func (s *Statement) castLabel(from, operator, to int) string {
	last := operator + 1
	kind, end := s.TypeAt(last)
	for end > 0 && end < to && s.token(end).Is("::") {
		last = end + 1
		kind, end = s.TypeAt(last)
	}
	ofFlink := func(t syntax.Token) bool { return t.Is("ARRAY", "MAP", "MULTISET", "NULL", "LOCAL") }
	dimensions := s.token(to-1).Is("]") && (!s.token(to-2).Is("[") || s.token(to-3).Is("]")) // int[2] or int[][]
	if end != to || dimensions || slices.ContainsFunc(s.tokens()[operator:to], ofFlink) {
		return unnamed
	}
	if name := s.label(item{from: from, to: operator}); name != unnamed && name != "case" {
		return name
	}
	for i := from; i < operator && s.token(operator).Is("::"); i = s.after(i) {
		if t := s.token(i); t.IsSymbol() && !t.Is("(", ".") {
			return unnamed // the cast applies to one operand
		}
	}
	if s.token(last).Is("DEC") {
		return "text"
	}
	return TypeOf(strings.TrimSuffix(typeName(kind), Array)).Internal
}
