package dialect

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// constant is a literal, or a NULL of the type that is its kind.
type constant struct{ kind, text string }

var (
	yes, no    = constant{"BOOLEAN", "TRUE"}, constant{"BOOLEAN", "FALSE"}
	nullString = constant{kind: "STRING"}
	nullNumber = constant{kind: "BIGINT"}
)

func (c constant) at(n syntax.Node) syntax.Expr {
	if c != nullString && c != nullNumber {
		return literalAt(n, c.kind, c.text)
	}
	return castAt(n, literalAt(n, "NULL", ""), c.kind)
}

func castAt(n syntax.Node, value syntax.Expr, kind string) syntax.Expr {
	cast := &syntax.Cast{Value: value, Type: syntax.Type{Span: n.At(), Name: kind}}
	cast.Span = n.At()
	return cast
}

func numberAt(n syntax.Node, value uint32) syntax.Expr {
	return literalAt(n, "NUMBER", strconv.FormatUint(uint64(value), 10))
}

func stringsAt(n syntax.Node, values ...string) syntax.Expr {
	array := &syntax.Items{Kind: "ARRAY"}
	array.Span = n.At()
	for _, v := range values {
		array.List = append(array.List, literalAt(n, "TEXT", v))
	}
	return array
}

// fixedCalls maps functions to results that depend on neither their arguments nor the session.
var fixedCalls = map[string]constant{
	"pg_advisory_unlock_all": {"TEXT", ""}, "pg_is_in_recovery": no, "pg_encoding_to_char": {"TEXT", "UTF8"}, "pg_my_temp_schema": {"NUMBER", "0"},
	"pg_table_is_visible": yes, "pg_type_is_visible": yes, "pg_function_is_visible": yes, "pg_is_other_temp_schema": no,
	"has_table_privilege": yes, "has_schema_privilege": yes, "has_database_privilege": yes, "has_column_privilege": yes, "has_any_column_privilege": yes,
	"pg_get_expr": nullString, "pg_get_partkeydef": nullString,
	"pg_get_triggerdef": nullString, "obj_description": nullString, "col_description": nullString, "shobj_description": nullString,
	"pg_tablespace_location": nullString, "pg_get_serial_sequence": nullString,
	"pg_table_size": nullNumber, "pg_relation_size": nullNumber, "pg_total_relation_size": nullNumber, "pg_database_size": nullNumber, "pg_stat_get_numscans": nullNumber,
}

var readPrivilege = lazyregexp.New(`(?i)select|usage|connect`)

// niladic lists the session functions that are written without parentheses.
var niladic = []string{"user", "current_user", "session_user", "current_role", "current_catalog", "current_schema"}

// niladicName returns the lowercase name of a function that is written without parentheses, or an empty string for a column.
func niladicName(c *syntax.Column) string {
	name := strings.ToLower(c.Parts[0].Text)
	if len(c.Parts) > 1 || quoted(&c.Parts[0]) || !slices.Contains(niladic, name) {
		return ""
	}
	return name
}

// sessionValue returns the result of a function that describes the session, or nil for any other name.
func (r *resolver) sessionValue(at syntax.Node, name string) syntax.Expr {
	switch name {
	case "user", "current_user", "session_user", "current_role", "pg_get_userbyid":
		return literalAt(at, "TEXT", r.session.User)
	case "current_database", "current_catalog":
		return literalAt(at, "TEXT", r.session.Database)
	case "current_schema":
		return literalAt(at, "TEXT", publicSchema)
	case "pg_backend_pid":
		return numberAt(at, r.session.Process)
	case "version":
		return literalAt(at, "TEXT", "PostgreSQL "+r.session.Setting("server_version"))
	}
	return nil
}

// call returns the result of a function that describes the session or the catalog, or nil for any other function.
func (r *resolver) call(c *syntax.Call) syntax.Expr {
	name, args := functionName(c), c.Args
	if c.Over != nil || c.Filter != nil {
		return nil
	}
	if value := r.sessionValue(c, name); value != nil {
		return value
	}
	if result, ok := fixedCalls[name]; ok {
		if strings.HasSuffix(name, "_privilege") && len(args) > 0 {
			if privilege, ok := stringOf(args[len(args)-1]); ok && !readPrivilege.MatchString(privilege) {
				result = no
			}
		}
		return result.at(c)
	}
	if len(args) == 0 {
		return nil
	}
	if functionTable(c) != "" {
		return r.definition(c)
	}
	value := args[0]
	if cast, ok := value.(*syntax.Cast); ok {
		value = cast.Value
	}
	first, _ := stringOf(value)
	unbound := isNullLiteral(value) // as a parameter is while the statement is being described
	switch {
	case name == "current_setting" && first != "" && (r.session.Setting(first) != "" || len(args) == 1 && first == "application_name"):
		return literalAt(c, "TEXT", r.session.Setting(first))
	case name == "current_setting" && (first != "" && len(args) == 2 || unbound):
		return nullString.at(c)
	case name == "set_config" && len(args) > 1 && first != "" && !slices.Contains([]string{"timezone", "statement_timeout"}, strings.ToLower(first)):
		return castAt(c, args[1], "STRING") // the other settings do not affect results
	case name == "current_schemas" && len(args) == 1:
		out := &syntax.Case{Whens: []syntax.When{{If: args[0], Then: stringsAt(c, "pg_catalog", publicSchema)}}, Else: stringsAt(c, publicSchema)}
		out.Span = c.Span
		return out
	case name == "pg_size_pretty" && contains(c, func(e syntax.Expr) bool { return fixedCalls[functionName(e)] == nullNumber }),
		name == "array_to_string" && r.readsCatalog() && contains(c, isNullArray):
		return nullString.at(c)
	case name == "to_regtype" && len(args) == 1:
		out := &syntax.Case{Operand: args[0]}
		out.Span = c.Span
		for _, t := range Types {
			out.Whens = append(out.Whens, syntax.When{If: literalAt(c, "TEXT", t.Name), Then: numberAt(c, t.OID)}, syntax.When{If: literalAt(c, "TEXT", t.Internal), Then: numberAt(c, t.OID)})
		}
		return out
	case name == "parse_ident" && first != "":
		parts := strings.Split(first, ".")
		for i := range parts {
			parts[i] = strings.Trim(parts[i], `"`)
		}
		return stringsAt(c, parts...)
	case name == "to_regclass" && (first != "" || unbound):
		return r.tableOID(c, first)
	case name == "array":
		if s, ok := args[0].(*syntax.Subquery); ok && isEmpty(s.Query) {
			return literalAt(c, "TEXT", "{}")
		}
		r.fail(&syntax.Error{Span: c.Span, Message: "ARRAY(SELECT …) is not supported on the PostgreSQL port", Hint: "use array_agg in the subquery"})
	}
	return nil
}

func isNullLiteral(e syntax.Expr) bool {
	l, ok := e.(*syntax.Literal)
	return ok && l.Kind == "NULL"
}

// isNullArray reports whether an expression is a catalog column with privileges or options, which is always NULL.
func isNullArray(e syntax.Expr) bool {
	name := strings.ToLower(columnName(e))
	return strings.HasSuffix(name, "acl") || strings.HasSuffix(name, "options")
}

// tableOID returns the OID of a table whose name is cast to regclass, or NULL.
func (r *resolver) tableOID(at syntax.Node, name string) syntax.Expr {
	if oid := r.session.Table(strings.Trim(name[strings.LastIndexByte(name, '.')+1:], `"`)); oid != 0 {
		return numberAt(at, oid)
	}
	return nullNumber.at(at)
}

func (s *Statement) readsCatalog() bool {
	return slices.ContainsFunc(s.Tables(), func(t Table) bool { return strings.HasPrefix(t.Name, "pg_") })
}
