package dialect

import (
	"fmt"
	"strconv"
	"strings"
)

// renamed are functions that Weir has under another name.
var renamed = map[string]string{
	"length": "CHAR_LENGTH", "substr": "SUBSTRING", "string_agg": "LISTAGG", "random": "RAND", "ceiling": "CEIL", "strpos": "INSTR",
	"stddev": "STDDEV_SAMP", "variance": "VAR_SAMP",
}

// fixedCalls give the same whatever they are called with. $user, $database and $version stand for themselves.
var fixedCalls = map[string]string{
	"version": "$version", "current_database": "$database", "current_catalog": "$database", "current_schema": "'" + publicSchema + "'",
	"pg_get_userbyid": "$user", "pg_backend_pid": "0", "pg_is_in_recovery": "FALSE", "pg_encoding_to_char": "'UTF8'", "pg_my_temp_schema": "0",
	"pg_table_is_visible": "TRUE", "pg_type_is_visible": "TRUE", "pg_function_is_visible": "TRUE", "pg_is_other_temp_schema": "FALSE",
	"has_table_privilege": "TRUE", "has_schema_privilege": "TRUE", "has_database_privilege": "TRUE", "has_column_privilege": "TRUE", "has_any_column_privilege": "TRUE",
	"pg_get_expr": null, "pg_get_viewdef": null, "pg_get_constraintdef": null, "pg_get_indexdef": null, "pg_get_partkeydef": null, "pg_get_triggerdef": null,
	"obj_description": null, "col_description": null, "shobj_description": null, "array_to_string": null, "pg_tablespace_location": null,
	"to_regtype": "CAST(NULL AS BIGINT)", "pg_get_serial_sequence": null, "pg_table_size": "0", "pg_relation_size": "0", "pg_total_relation_size": "0", "pg_database_size": "0", "pg_size_pretty": null,
}

// niladic are words that are functions where there is no table whose columns they could be.
var niladic = map[string]string{"USER": "$user", "CURRENT_USER": "$user", "SESSION_USER": "$user", "CURRENT_ROLE": "$user", "CURRENT_CATALOG": "$database", "CURRENT_SCHEMA": "'" + publicSchema + "'"}

func (w *writer) fixed(s string) string {
	switch s {
	case "$user":
		return Quote(w.world.User)
	case "$database":
		return Quote(w.world.Database)
	case "$version":
		return Quote("PostgreSQL " + w.setting("server_version"))
	}
	return s
}

func (w *writer) setting(name string) string {
	if w.world.Setting == nil {
		return ""
	}
	return w.world.Setting(name)
}

// arguments are the ranges of tokens between the commas of a call.
func (s *Statement) arguments(open int) (out [][2]int) {
	end := s.tokens[open].match
	from := open + 1
	for i := from; i <= end; i++ {
		switch t := &s.tokens[i]; {
		case i == end || t.is(","):
			if i > from {
				out = append(out, [2]int{from, i})
			}
			from = i + 1
		case t.match > i:
			i = t.match
		}
	}
	return out
}

// call writes a function that Weir has in another form, and gives the token behind it; 0:
// it is written as it stands.
func (w *writer) call(i int) int {
	name, open := strings.ToLower(w.tokens[i].text), i+1
	end := w.tokens[open].match + 1
	if s, ok := fixedCalls[name]; ok {
		w.put(i, w.fixed(s))
		return end
	}
	args := w.arguments(open)
	first := ""
	if len(args) > 0 && args[0][1] == args[0][0]+1 && w.tokens[args[0][0]].kind == text {
		first = w.tokens[args[0][0]].text
	}
	write := func(parts ...any) int {
		for _, p := range parts {
			switch p := p.(type) {
			case string:
				w.put(i, p)
			case int:
				w.tokensTo(args[p][0], args[p][1])
			}
		}
		return end
	}
	switch {
	case renamed[name] != "":
		w.put(i, renamed[name])
		return open
	case name == "date_trunc" && len(args) == 2 && first != "":
		return write("FLOOR(", 1, "TO "+strings.ToUpper(first)+")")
	case name == "date_part" && len(args) == 2 && first != "":
		return write("EXTRACT("+strings.ToUpper(first)+" FROM", 1, ")")
	case name == "to_timestamp" && len(args) == 1:
		return write("TO_TIMESTAMP_LTZ(CAST(", 0, "AS BIGINT), 0)")
	case name == "date" && len(args) == 1:
		return write("CAST(", 0, "AS DATE)")
	case name == "quote_ident" && len(args) == 1:
		return write("(", 0, ")")
	case name == "current_setting" && first != "":
		return write(Quote(w.setting(first)))
	case name == "set_config" && len(args) > 1:
		return write("(", 1, ")")
	case name == "array_length" && len(args) == 2:
		return write("CARDINALITY(", 0, ")")
	case name == "parse_ident" && first != "":
		var parts []string
		for _, p := range strings.Split(first, ".") {
			parts = append(parts, Quote(strings.Trim(p, `"`)))
		}
		return write("ARRAY[" + strings.Join(parts, ", ") + "]")
	case name == "to_regclass":
		return write(w.numberOf(first))
	case name == "format_type" && len(args) == 2:
		parts := []any{"CASE CAST(", 0, "AS BIGINT)"}
		for _, t := range Types {
			parts = append(parts, fmt.Sprintf("WHEN %d THEN '%s'", t.OID, t.Name))
		}
		return write(append(parts, "END")...)
	case name == "array" && w.nothing(open):
		return write(null)
	}
	return 0
}

// numberOf is the number of a table whose name is cast to regclass, or NULL.
func (w *writer) numberOf(name string) string {
	if w.world.Table != nil {
		name = name[strings.LastIndexByte(name, '.')+1:]
		if n := w.world.Table(strings.Trim(name, `"`)); n != 0 {
			return strconv.FormatUint(uint64(n), 10)
		}
	}
	return "CAST(NULL AS BIGINT)"
}

// filled are the tables of a server's catalog that have rows in Weir, by the names that
// they are asked by. Of what the others tell, such as triggers, Weir has none.
var filled = map[string]bool{
	"pg_am": true, "pg_attribute": true, "pg_class": true, "pg_database": true, "pg_namespace": true, "pg_roles": true, "pg_settings": true, "pg_tables": true, "pg_tablespace": true, "pg_type": true, "pg_user": true,
	"information_schema.columns": true, "information_schema.schemata": true, "information_schema.tables": true,
}

func empty(t Table) bool {
	name := strings.ToLower(t.Name)
	if strings.EqualFold(t.Schema, "information_schema") {
		return !filled["information_schema."+name]
	}
	return strings.HasPrefix(name, "pg_") && !filled[name]
}

// nothing tells whether brackets hold a query that has no rows.
func (s *Statement) nothing(open int) bool {
	return s.tokens[open+1].is("SELECT") && s.tokens[open].match > 0 && s.without(open+1, s.tokens[open].match)
}

// Empty tells whether the statement asks for what Weir has none of, so that it has no rows.
func (s *Statement) Empty() bool {
	return s.tokens[0].is("SELECT") && s.without(0, s.end())
}

// without tells whether each SELECT of a query reads a table that has no rows, and not by an outer join.
func (s *Statement) without(from, to int) bool {
	found := false
	for i := from; i < to; i++ {
		switch t := &s.tokens[i]; {
		case t.match > i:
			i = t.match
		case t.is("UNION"):
			if !found {
				return false
			}
			found = false
		case t.is("FROM"), t.is("JOIN") && !s.outer(i):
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

// outer tells whether a JOIN keeps rows that find none.
func (s *Statement) outer(join int) bool {
	for i := join - 1; i >= max(join-2, 0); i-- {
		if s.tokens[i].is("LEFT") || s.tokens[i].is("FULL") {
			return true
		}
	}
	return false
}
