package dialect

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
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

func empty(t Table) bool { return EmptyCatalog(t) != nil }

// nothing reports whether parentheses hold a query without rows, or whose only value is NULL.
func (s *Statement) nothing(open int) bool {
	end := s.tokens[open].match
	if !s.tokens[open+1].is("SELECT") || end < 0 || !s.without(open+1, end) {
		return false
	}
	if !s.aggregates(open+1, end) {
		return true
	}
	// An aggregate of no rows returns one row. As a scalar it is NULL, except for these.
	return open > 0 && !slices.ContainsFunc([]string{"FROM", "JOIN", "IN", "EXISTS", "ANY", "ALL"}, s.tokens[open-1].is) &&
		!s.names(open, func(name string) bool { return name == "count" || name == "coalesce" })
}

// Empty reports whether the statement has no rows because it reads an empty system catalog.
func (s *Statement) Empty() bool {
	return s.tokens[0].is("SELECT") && s.without(0, s.end()) && !s.aggregates(0, s.end())
}

// aggregates reports whether a query has an aggregate function and no GROUP BY.
func (s *Statement) aggregates(from, to int) (found bool) {
	for i := from; i < to; i++ {
		switch t := &s.tokens[i]; {
		case t.match > i && s.tokens[i+1].is("SELECT"):
			i = t.match
		case t.is("GROUP") && s.tokens[i+1].is("BY"):
			return false
		case s.tokens[i+1].is("("):
			found = found || isAggregate(t.upper)
		}
	}
	return found
}

// without reports whether each SELECT of a query reads an empty table, other than by an outer join.
func (s *Statement) without(from, to int) bool {
	found := false
	for i := from; i < to; i++ {
		switch t := &s.tokens[i]; {
		case t.match > i:
			i = t.match
		case t.is("UNION"), t.is("EXCEPT"):
			if !found {
				return false
			}
			found = false
		case t.is("JOIN") && s.joins(i, "RIGHT", "FULL"):
			return false
		case t.is("FROM"), t.is("JOIN") && !s.joins(i, "LEFT"):
			for _, at := range s.sources(i+1, queries) {
				if s.tokens[at].is("(") {
					found = found || s.nothing(at)
					continue
				}
				found = found || empty(s.table(at))
			}
		}
	}
	return found
}

// joins reports whether a JOIN is of one of the given kinds.
func (s *Statement) joins(join int, kinds ...string) bool {
	return slices.ContainsFunc(s.tokens[max(join-2, 0):join], func(t token) bool { return slices.ContainsFunc(kinds, t.is) })
}

// emptyQuery returns the replacement of a parenthesized query for which nothing is true.
func (s *Statement) emptyQuery(open int) string {
	if open == 0 || !slices.ContainsFunc([]string{"FROM", "JOIN", "IN", "ANY", "ALL"}, s.tokens[open-1].is) {
		return "NULL"
	}
	var columns []string
	for _, it := range s.items(open + 1) {
		columns = append(columns, noNumber+" AS "+quoteName(s.label(it)))
	}
	return "(SELECT " + strings.Join(columns, ", ") + " WHERE FALSE)"
}
