package model

import (
	"cmp"
	"fmt"
	"strings"
)

// Dialect is a variety of SQL.
type Dialect int

// The dialects.
const (
	Flink Dialect = iota
	DuckDB
)

// TypeName returns the name of a type.
func (d Dialect) TypeName(t Type) string {
	if d == Flink {
		return t.String()
	}
	switch t.Kind {
	case Char, Varchar, String, Variant:
		return "VARCHAR"
	case Bytes:
		return "BLOB"
	case Time:
		return "TIME"
	case Timestamp, TimestampLTZ:
		return "TIMESTAMP"
	case Array:
		return d.TypeName(t.Fields[0]) + "[]"
	case Map, Multiset:
		return fmt.Sprintf("MAP(%s, %s)", d.TypeName(t.Fields[0]), d.TypeName(t.MapValue()))
	case Struct:
		return "STRUCT(" + list(t.Fields, func(i int, f Type) string { return fmt.Sprintf("f%d %s", i, d.TypeName(f)) }) + ")"
	}
	return t.String()
}

// Literal returns a constant of exactly the type t. In Flink's dialect, a nested value must be NULL.
func (d Dialect) Literal(t Type, v Value) string {
	var sql string
	switch {
	case v == nil:
		sql = "NULL"
	case t.Is(Array):
		sql = "[" + list(v.(Row), func(_ int, item Value) string { return d.Literal(t.Fields[0], item) }) + "]"
	case t.Is(Struct):
		sql = "{" + list(v.(Row), func(i int, item Value) string { return fmt.Sprintf("f%d: %s", i, d.Literal(t.Fields[i], item)) }) + "}"
	case t.Is(Map, Multiset):
		sql = "MAP {" + list(v.(Entries), func(_ int, e Row) string { return d.Literal(t.Fields[0], e[0]) + ": " + d.Literal(t.MapValue(), e[1]) }) + "}"
	case t.Is(Bytes):
		if sql = fmt.Sprintf("X'%x'", string(v.(Binary))); d == DuckDB {
			sql = "unhex(" + sql[1:] + ")"
		}
	case d == Flink && (t.Is(Boolean) || t.Exact() && t.Precision <= 18):
		sql = scalarText(t, v)
	default:
		sql = "'" + strings.ReplaceAll(scalarText(t, v), "'", "''") + "'"
	}
	return "CAST(" + sql + " AS " + d.TypeName(t) + ")"
}

// expr prints an expression over columns with the given names.
func (d Dialect) expr(e *Expr, columns []string) string {
	template := e.Template
	switch e.Op {
	case OpColumn:
		return columns[e.Column]
	case OpLiteral:
		return d.Literal(e.Type, e.Value[0])
	case OpNow:
		return "NOW()"
	case OpCall:
	default:
		if template = operators[e.Op].flink; d == DuckDB {
			template = cmp.Or(operators[e.Op].duckDB, template)
		}
	}
	pairs := []string{"$T", d.TypeName(e.Type)}
	for i, arg := range e.Args {
		if pairs = append(pairs, fmt.Sprintf("$%d", i), d.expr(arg, columns)); i == 1 && arg.Op == OpLiteral {
			pairs = append(pairs, "$V", Key(arg.Value[0]))
		}
	}
	return strings.NewReplacer(pairs...).Replace(template)
}

func (d Dialect) interval(milliseconds int64) string {
	if d == DuckDB {
		return fmt.Sprintf("INTERVAL %d MILLISECOND", milliseconds)
	}
	return fmt.Sprintf("INTERVAL '%d.%03d' SECOND(3)", milliseconds/1000, milliseconds%1000)
}

// call prints a call whose result has type t. Over is empty or the OVER clause.
func (d Dialect) call(c Call, t Type, columns []string, over string) string {
	function, argument := c.Function, ""
	switch {
	case c.Column >= 0:
		argument = columns[c.Column]
	case function == "COUNT":
		argument = "*"
	}
	if function == SingleValue {
		return argument
	}
	if c.Distinct {
		argument = "DISTINCT " + argument
	}
	if function == "PERCENTILE" {
		argument += ", 0.5"
	}
	suffix := over
	if c.Filter != nil {
		suffix = " FILTER (WHERE " + d.expr(c.Filter, columns) + ")"
	}
	sql := function + "(" + argument + ")" + suffix
	if d == DuckDB {
		return d.duckDBCall(c, t, argument, suffix)
	}
	switch {
	case c.Unordered && function == "LISTAGG":
		return "CHAR_LENGTH(" + sql + ")"
	case c.Unordered:
		return "ARRAY_SORT(" + sql + ")"
	}
	return sql
}

func (d Dialect) duckDBCall(c Call, t Type, argument, suffix string) string {
	call := func(function string) string { return function + "(" + argument + ")" + suffix }
	sql := call(c.Function)
	switch {
	case c.Function == "AVG" && t.Bits() > 0:
		sql = call("SUM") + " // " + call("COUNT")
	case c.Function == "AVG" && t.Is(Decimal):
		// DuckDB averages decimals as doubles. This divides integers instead, and rounds halves away from zero.
		total := fmt.Sprintf("replace(CAST(%s AS %s)::VARCHAR, '.', '')::HUGEINT", call("SUM"), t)
		unscaled := fmt.Sprintf("(2 * %s + sign(%[1]s) * %s) // (2 * %[2]s)", total, call("COUNT"))
		sql = fmt.Sprintf("CAST(%s AS DECIMAL(38, 0)) * 0.%0*d", unscaled, t.Scale, 1)
	case c.Function == "PERCENTILE":
		sql = call("quantile_cont")
	case c.Function == "COLLECT":
		sql = "COALESCE(" + call("histogram") + ", MAP {})"
	case c.Unordered && c.Function == "LISTAGG":
		sql = "length(" + sql + ")"
	case c.Unordered:
		sql = "list_sort(" + sql + ", 'ASC', 'NULLS FIRST')"
	case c.Function == "FIRST_VALUE" || c.Function == "LAST_VALUE":
		sql = c.Function + "(" + argument + " IGNORE NULLS)" + suffix
	}
	return "CAST(" + sql + " AS " + d.TypeName(t) + ")"
}

func (d Dialect) order(keys []SortKey, columns []string) string {
	return "ORDER BY " + list(keys, func(_ int, key SortKey) string {
		sql := columns[key.Column]
		if key.Descending {
			sql += " DESC"
		}
		switch {
		case d == Flink && !key.NullsHigh: // the default
			return sql
		case key.NullsHigh == key.Descending:
			return sql + " NULLS FIRST"
		}
		return sql + " NULLS LAST"
	})
}
