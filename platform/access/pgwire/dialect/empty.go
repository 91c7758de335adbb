package dialect

import (
	"slices"
	"strings"
)

// emptyCatalogs are the system catalogs that describe objects which Weir does not have. Clients
// query them with much of PostgreSQL's syntax, so such queries are answered without being planned.
var emptyCatalogs = strings.Fields(`pg_attrdef pg_auth_members pg_collation pg_constraint pg_default_acl pg_depend pg_description pg_enum pg_event_trigger pg_extension
	pg_available_extensions pg_foreign_data_wrapper pg_foreign_server pg_foreign_table pg_index pg_indexes pg_inherits pg_largeobject_metadata pg_locks pg_matviews pg_opclass
	pg_partitioned_table pg_policies pg_policy pg_prepared_xacts pg_proc pg_publication pg_publication_namespace pg_publication_rel pg_publication_tables pg_range
	pg_replication_slots pg_rewrite pg_rules pg_seclabel pg_sequence pg_sequences pg_shdepend pg_shdescription pg_stat_replication pg_stat_user_indexes pg_statistic_ext
	pg_stats pg_subscription pg_trigger pg_user_mapping pg_user_mappings pg_views
	information_schema.check_constraints information_schema.constraint_column_usage information_schema.constraint_table_usage information_schema.domains
	information_schema.key_column_usage information_schema.parameters information_schema.referential_constraints information_schema.routines
	information_schema.sequences information_schema.table_constraints information_schema.triggers information_schema.views`)

func empty(t Table) bool {
	name := strings.ToLower(t.Name)
	if strings.EqualFold(t.Schema, "information_schema") {
		name = "information_schema." + name
	}
	return slices.Contains(emptyCatalogs, name)
}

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
