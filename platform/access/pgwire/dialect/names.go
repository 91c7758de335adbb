package dialect

import (
	"slices"
	"strings"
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

// NameAt returns the name that starts at a byte of the client's text.
func (s *Statement) NameAt(at int) (string, Role) {
	i := slices.IndexFunc(s.tokens[:s.end()], func(t token) bool { return t.from == at })
	if i < 0 {
		return "", NoName
	}
	name, ok := s.tokens[i].name()
	switch {
	case !ok || slices.ContainsFunc([]string{"CAST", "CASE", "NOT", "NULL", "ARRAY", "INTERVAL", "TRUE", "FALSE"}, s.tokens[i].is):
		return "", NoName
	case s.tokens[i+1].is("("):
		return name, FunctionName
	case slices.ContainsFunc(s.Tables(), func(t Table) bool { return t.Name == name }):
		return name, TableName
	case s.tokens[i+1].is("."):
		return "", NoName
	}
	return name, ColumnName
}

// Uses reports whether a name occurs in the statement.
func (s *Statement) Uses(name string) bool {
	return slices.ContainsFunc(s.tokens, func(t token) bool { return (t.kind == word || t.kind == quoted) && strings.EqualFold(t.text, name) })
}

// OnlyTable returns the name or OID of the only table whose columns a catalog query can return.
// It recognizes a query over just one of the column catalogs whose WHERE clause requires
// table_name = 'name' or attrelid = 'oid', and otherwise returns false.
func (s *Statement) OnlyTable() (table string, ok bool) {
	if len(slices.DeleteFunc(s.Tables(), func(t Table) bool { return t.Name != "pg_attribute" && t.Name != "columns" })) != 1 {
		return "", false
	}
	filtering := false
	for i := 0; i < s.end(); i++ {
		switch t := &s.tokens[i]; {
		case t.match > i:
			i = t.match
		case t.is("OR"), t.is("UNION"), t.is("EXCEPT"), t.is("CASE") && filtering, t.is("BETWEEN"), t.is("WITH"), t.is("JOIN"):
			return "", false
		case t.is("FROM"):
			sources := s.sources(i+1, queries)
			if len(sources) != 1 || !slices.Contains([]string{"pg_attribute", "columns"}, s.table(sources[0]).Name) {
				return "", false
			}
		case t.kind == word && clause[t.upper]:
			filtering = t.is("WHERE")
		}
		if filtering && (s.tokens[i].is("WHERE") || s.tokens[i].is("AND")) {
			if value, found := s.tableFilter(i + 1); found {
				table, ok = value, true
			}
		}
	}
	return table, ok
}

func isTableColumn(t *token) bool { return t.text == "table_name" || t.text == "attrelid" }

// tableFilter reads a whole condition of the form [alias.]column = 'value'.
func (s *Statement) tableFilter(i int) (string, bool) {
	if s.tokens[i+1].is(".") {
		i += 2
	}
	if i+3 >= len(s.tokens) || !isTableColumn(&s.tokens[i]) || !s.tokens[i+1].is("=") || s.tokens[i+2].kind != text {
		return "", false
	}
	after := &s.tokens[i+3]
	return s.tokens[i+2].text, after.kind == atEnd || after.is("AND") || after.kind == word && clause[after.upper]
}
