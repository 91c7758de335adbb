package model

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Printer prints queries. Every query returns the columns c0, c1 and so on.
type Printer struct {
	Dialect Dialect
	// TableName returns the name of a table.
	TableName func(table int) string
	// HandoffName returns the name of the table from which a Handoff is read. If it is nil, the input is read directly.
	HandoffName func(*Relation) string
	// Sentinels is set if tables with a watermark contain rows with a negative ID.
	Sentinels func(table int) bool
	// Spelling chooses among equivalent forms. If it is nil, the shortest form is used.
	Spelling *rand.Rand
	// Views are the statements that must precede the printed queries.
	Views []string

	viewNames map[string]string // by query
	aliases   int
}

// source is an item of FROM.
type source struct {
	sql     string
	columns []string
}

func (p *Printer) alternative() bool { return p.Spelling != nil && p.Spelling.IntN(2) == 0 }

func (p *Printer) name(prefix string) string {
	if p.aliases++; p.alternative() {
		prefix += "_"
	}
	return fmt.Sprintf("%s%d", prefix, p.aliases)
}

func (p *Printer) aliased(sql string, width int) source {
	alias := p.name("r")
	s := source{sql: sql + " AS " + alias}
	for i := range width {
		s.columns = append(s.columns, alias+"."+columnName(i))
	}
	return s
}

func (p *Printer) from(r *Relation) source {
	switch {
	case r.Op == Scan && !p.Sentinels(r.Table):
		return p.aliased(p.TableName(r.Table), len(r.Types))
	case r.Op == Window && p.Dialect == Flink && (r.Kind == "SESSION" || !p.alternative()):
		return p.windowFunction(r)
	case r.Shared || p.alternative():
		return p.aliased(p.view(r), len(r.Types))
	}
	return p.aliased("("+p.Query(r)+")", len(r.Types))
}

// view returns the name of a table or a view with the rows of r.
func (p *Printer) view(r *Relation) string {
	if r.Op == Scan && !p.Sentinels(r.Table) {
		return p.TableName(r.Table)
	}
	key := fmt.Sprintf("%p", r)
	if p.viewNames[key] == "" {
		query, name := p.Query(r), p.name("v")
		if p.Views = append(p.Views, "CREATE TEMPORARY VIEW "+name+" AS "+query+";"); p.viewNames == nil {
			p.viewNames = map[string]string{}
		}
		p.viewNames[key] = name
	}
	return p.viewNames[key]
}

func selectList(items ...[]string) string {
	return "SELECT " + list(slices.Concat(items...), func(i int, item string) string { return item + " AS " + columnName(i) })
}

// selectAll selects the columns of a source, and further items.
func (p *Printer) selectAll(in source, more ...string) string {
	alias, last, _ := strings.Cut(in.columns[len(in.columns)-1], ".")
	if last != columnName(len(in.columns)-1) || p.alternative() {
		return selectList(in.columns, more)
	}
	sql := "SELECT " + alias + ".*"
	for i, item := range more {
		sql += ", " + item + " AS " + columnName(len(in.columns)+i)
	}
	return sql
}

func (s source) pick(columns []int) (out []string) {
	for _, c := range columns {
		out = append(out, s.columns[c])
	}
	return out
}

func (s source) partitionBy(columns []int) string {
	if len(columns) == 0 {
		return ""
	}
	return "PARTITION BY " + strings.Join(s.pick(columns), ", ") + " "
}

// Query returns a query with the rows of r.
func (p *Printer) Query(r *Relation) string {
	switch r.Op {
	case Scan:
		in := p.aliased(p.TableName(r.Table), len(r.Types))
		if p.Sentinels(r.Table) {
			in.sql += " WHERE " + in.columns[ID] + " >= 0"
		}
		return p.selectAll(in) + " FROM " + in.sql
	case Values:
		rows := list(r.Rows, func(_ int, row Row) string {
			return "(" + list(row, func(i int, v Value) string { return p.Dialect.Literal(r.Types[i], v) }) + ")"
		})
		return "SELECT * FROM (VALUES " + rows + ") AS " + p.name("r") + " (" + list(r.Types, func(i int, _ Type) string { return columnName(i) }) + ")"
	case Set:
		return "(" + p.Query(r.Inputs[0]) + ") " + r.Kind + " (" + p.Query(r.Inputs[1]) + ")"
	case Join, Exists, Subquery, AsOf:
		return p.join(r)
	case Window:
		return p.window(r)
	case Match:
		return p.match(r)
	case Recursive:
		return fmt.Sprintf("WITH RECURSIVE %s (c0) AS ((%s) UNION SELECT %s FROM %[1]s WHERE c0 <> 0) SELECT c0 FROM %[1]s",
			p.name("halves"), p.Query(r.Inputs[0]), map[Dialect]string{Flink: "c0 / 2", DuckDB: "c0 // 2"}[p.Dialect])
	case Predict:
		return fmt.Sprintf("%s, prediction AS c%d FROM ML_PREDICT(TABLE %s, MODEL `%s`, DESCRIPTOR(c%d))",
			"SELECT "+list(r.Inputs[0].Types, func(i int, _ Type) string { return columnName(i) }), len(r.Types)-1, p.view(r.Inputs[0]), r.Kind, r.Keys[0])
	case RoundTrip:
		if len(r.Keys) > 0 {
			const upserts = "PARTITION BY c0, op_mapping => MAP['INSERT', 'INSERT', 'UPDATE_AFTER', 'UPDATE_AFTER', 'DELETE', 'DELETE']"
			return fmt.Sprintf("SELECT * FROM FROM_CHANGELOG(TABLE (SELECT * FROM TO_CHANGELOG(TABLE %s %s)) %[2]s)", p.view(r.Inputs[0]), upserts)
		}
		return "SELECT * FROM FROM_CHANGELOG(TABLE (SELECT * FROM TO_CHANGELOG(input => TABLE " + p.view(r.Inputs[0]) + ")))"
	case Handoff:
		if p.HandoffName == nil {
			return p.Query(r.Inputs[0])
		}
		return "SELECT * FROM " + p.HandoffName(r)
	}
	return p.unary(r, p.from(r.Inputs[0]))
}

func (p *Printer) unary(r *Relation, in source) string {
	d, from := p.Dialect, " FROM "+in.sql
	var computed []string
	switch r.Op {
	case Filter:
		return p.selectAll(in) + from + " WHERE " + d.expr(r.Where, in.columns)
	case OnTime:
		if r.Kind != "" {
			from += fmt.Sprintf(" WHERE CURRENT_WATERMARK(%s) IS NULL OR %[1]s > CURRENT_WATERMARK(%[1]s)", in.columns[EventTime])
		}
		return p.selectAll(in) + from
	case Project:
		for _, e := range r.Exprs {
			computed = append(computed, d.expr(e, in.columns))
		}
		return selectList(computed) + from
	case Aggregate:
		keys := in.pick(r.Keys)
		for i, c := range r.Calls {
			computed = append(computed, d.call(c, r.Types[len(keys)+i], in.columns, ""))
		}
		switch {
		case r.Kind != "":
			from += " GROUP BY " + r.Kind + " (" + strings.Join(keys, ", ") + ")"
		case len(keys) > 0:
			from += " GROUP BY " + strings.Join(keys, ", ")
		}
		return selectList(keys, computed) + from
	case Unnest:
		alias := p.name("u")
		elements := fmt.Sprintf("UNNEST(%s) AS %s (element)", in.columns[r.Keys[0]], alias)
		if r.Kind == "LEFT" {
			from += " LEFT JOIN " + elements + " ON TRUE"
		} else {
			from += " CROSS JOIN " + elements
		}
		return p.selectAll(in, alias+".element") + from
	case TopN:
		function := r.Kind + "() OVER (" + in.partitionBy(r.Keys) + d.order(r.Order, in.columns) + ")"
		ranked := p.aliased("("+p.selectAll(in, function)+from+")", len(in.columns)+1)
		bound := fmt.Sprintf(RankBounds[r.Bound], ranked.columns[len(in.columns)], r.Limit)
		return selectList(ranked.columns[:len(r.Types)]) + " FROM " + ranked.sql + " WHERE " + bound
	case Sort:
		if from += " " + d.order(r.Order, in.columns); r.Limit > 0 {
			from += fmt.Sprintf(" LIMIT %d", r.Limit)
		}
		return p.selectAll(in) + from
	}
	for i, c := range r.Calls {
		computed = append(computed, d.call(c, r.Types[len(in.columns)+i], in.columns, p.over(r, c, in)))
	}
	return p.selectAll(in, computed...) + from
}

func (p *Printer) over(r *Relation, c Call, in source) string {
	clause := " OVER (" + in.partitionBy(r.Keys) + p.Dialect.order(r.Order, in.columns)
	if !c.IsAggregate() {
		return clause + ")"
	}
	start := "UNBOUNDED"
	if r.Size > 0 {
		if start = fmt.Sprint(r.Size); r.Kind == "RANGE" {
			start = p.Dialect.interval(r.Size)
		}
	}
	return clause + " " + r.Kind + " BETWEEN " + start + " PRECEDING AND CURRENT ROW)"
}

func (p *Printer) join(r *Relation) string {
	if r.Op == AsOf {
		return p.asOf(r)
	}
	left, right := p.from(r.Inputs[0]), p.from(r.Inputs[1])
	both, condition := slices.Concat(left.columns, right.columns), "TRUE"
	if r.Where != nil {
		condition = p.Dialect.expr(r.Where, both)
	}
	inner := " FROM " + right.sql + " WHERE " + condition + ")"
	switch {
	case r.Op == Subquery:
		call := p.Dialect.call(r.Calls[0], r.Types[len(left.columns)], right.columns, "")
		return p.selectAll(left, "(SELECT "+call+inner) + " FROM " + left.sql
	case r.Op == Exists && len(r.Keys) == 0:
		return p.selectAll(left) + " FROM " + left.sql + " WHERE " + r.Kind + " (SELECT 1" + inner
	case r.Op == Exists:
		return p.selectAll(left) + " FROM " + left.sql + " WHERE " + left.columns[r.Keys[0]] + " " + r.Kind + " (SELECT " + right.columns[r.Keys[1]] + inner
	}
	return selectList(both) + " FROM " + left.sql + " " + r.Kind + " JOIN " + right.sql + " ON " + condition
}
