package model

import (
	"fmt"
	"slices"
	"strings"
)

func (p *Printer) windowFunction(r *Relation) source {
	table, arguments := p.view(r.Inputs[0]), p.Dialect.interval(r.Size)
	if len(r.Keys) > 0 {
		table += " PARTITION BY (" + list(r.Keys, func(_, c int) string { return columnName(c) }) + ")"
	}
	if r.Step > 0 {
		arguments = p.Dialect.interval(r.Step) + ", " + arguments
	}
	s := p.aliased(fmt.Sprintf("TABLE(%s(TABLE %s, DESCRIPTOR(%s), %s))", r.Kind, table, columnName(r.Time), arguments), len(r.Inputs[0].Types))
	alias, _, _ := strings.Cut(s.columns[0], ".")
	s.columns = append(s.columns, alias+".window_start", alias+".window_end", alias+".window_time")
	return s
}

func (p *Printer) window(r *Relation) string {
	if p.Dialect == Flink {
		in := p.windowFunction(r)
		return selectList(in.columns) + " FROM " + in.sql
	}
	// DuckDB has no window table functions. The bounds are computed in milliseconds, which are positive.
	in := p.from(r.Inputs[0])
	at := "epoch_ms(" + in.columns[r.Time] + ")"
	start := fmt.Sprintf("%s // %d * %[2]d", at, r.Size)
	end := fmt.Sprintf("%s + %d", start, r.Size)
	switch r.Kind {
	case "HOP":
		start = fmt.Sprintf("(%s // %d - steps.n) * %[2]d", at, r.Step)
		end = fmt.Sprintf("%s + %d", start, r.Size)
	case "CUMULATE":
		end = fmt.Sprintf("%s + (steps.n + 1) * %d", start, r.Step)
	case "SESSION":
		width := len(in.columns)
		opens := fmt.Sprintf("CASE WHEN %s - LAG(%[1]s) OVER (%sORDER BY %[1]s) > %[3]d THEN 1 ELSE 0 END", at, in.partitionBy(r.Keys), r.Size)
		in = p.aliased("("+selectList(in.columns, []string{opens})+" FROM "+in.sql+")", width+1)
		number := fmt.Sprintf("SUM(%s) OVER (%sORDER BY %s)", in.columns[width], in.partitionBy(r.Keys), in.columns[r.Time])
		in = p.aliased("("+selectList(in.columns[:width], []string{number})+" FROM "+in.sql+")", width+1)
		session := fmt.Sprintf("(epoch_ms(%s)) OVER (%s)", in.columns[r.Time], in.partitionBy(append(slices.Clone(r.Keys), width)))
		start, end, in.columns = "MIN"+session, fmt.Sprintf("MAX%s + %d", session, r.Size), in.columns[:width]
	}
	if r.Step > 0 {
		in.sql += fmt.Sprintf(", range(%d) AS steps (n) WHERE %s > %s", r.Size/r.Step+1, end, at)
		if r.Kind == "CUMULATE" {
			in.sql += fmt.Sprintf(" AND steps.n < %d", r.Size/r.Step)
		}
	}
	return selectList(in.columns, []string{"epoch_ms(" + start + ")", "epoch_ms(" + end + ")", "epoch_ms(" + end + " - 1)"}) + " FROM " + in.sql
}

// asOf prints a temporal join or a lookup join. In DuckDB, a versioned table has all versions, with the additional
// columns valid_from and valid_until.
func (p *Printer) asOf(r *Relation) string {
	width := len(r.Inputs[0].Types)
	left, table, validity := p.from(r.Inputs[0]), p.TableName(r.Table), ""
	switch {
	case p.Dialect == DuckDB && r.Time >= 0:
		table += "_versions"
		validity = fmt.Sprintf(" AND %s >= valid_from AND %[1]s < valid_until", left.columns[r.Time])
	case p.Dialect == DuckDB:
	case r.Time >= 0:
		table += " FOR SYSTEM_TIME AS OF " + left.columns[r.Time]
	default:
		left = p.aliased("("+selectList(left.columns, []string{"PROCTIME()"})+" FROM "+left.sql+")", width+1)
		table += " FOR SYSTEM_TIME AS OF " + left.columns[width]
	}
	right := p.aliased(table, len(r.Types)-width)
	both := slices.Concat(left.columns[:width], right.columns)
	return selectList(both) + " FROM " + left.sql + " " + r.Kind + " JOIN " + right.sql + " ON " + p.Dialect.expr(r.Where, both) + validity
}

func (p *Printer) match(r *Relation) string {
	var in source
	for i := range r.Inputs[0].Types {
		in.columns = append(in.columns, columnName(i))
	}
	var measures, pattern, definitions []string
	result := in.pick(r.Keys)
	for i, v := range r.Pattern {
		name := string(rune('A' + i))
		for _, function := range []string{"COUNT", "FIRST", "LAST"} {
			result = append(result, fmt.Sprintf("m%d", len(measures)))
			measures = append(measures, fmt.Sprintf("%s(%s.%s) AS m%d", function, name, columnName(ID), len(measures)))
		}
		var columns []string
		for _, c := range in.columns {
			columns = append(columns, name+"."+c)
		}
		pattern, definitions = append(pattern, name+v.quantifier()), append(definitions, name+" AS "+p.Dialect.expr(v.Where, columns))
	}
	within := ""
	if r.Size > 0 {
		within = " WITHIN " + p.Dialect.interval(r.Size)
	}
	return fmt.Sprintf("%s FROM %s MATCH_RECOGNIZE (%s%s MEASURES %s AFTER MATCH %s PATTERN (%s)%s DEFINE %s)",
		selectList(result), p.view(r.Inputs[0]), in.partitionBy(r.Keys), p.Dialect.order(r.Order, in.columns),
		strings.Join(measures, ", "), r.Kind, strings.Join(pattern, " "), within, strings.Join(definitions, ", "))
}

func (v Variable) quantifier() string {
	sql, short := map[[2]int]string{{1, 1}: "", {0, 0}: "*", {1, 0}: "+", {0, 1}: "?"}[[2]int{v.Min, v.Max}]
	switch {
	case short:
	case v.Max == 0:
		sql = fmt.Sprintf("{%d,}", v.Min)
	default:
		sql = fmt.Sprintf("{%d,%d}", v.Min, v.Max)
	}
	if v.Reluctant {
		sql += "?"
	}
	return sql
}
