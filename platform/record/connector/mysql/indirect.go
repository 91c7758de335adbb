package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// DML in statement format can change a captured table through a view, a trigger or a function. The binlog has no trace
// of such changes, so the source looks up whether any of these objects leads from the statement to the table.

// maxStoredPrograms bounds the views, triggers and routines whose definitions are analyzed.
const maxStoredPrograms = 20_000

const userSchemas = " NOT IN ('sys', 'mysql')"

// definitionQueries return the database and name by which a statement invokes a stored program, the program's
// definition, and its kind. A definition that the user may not read is empty.
var definitionQueries = []string{
	"SELECT TRIGGER_SCHEMA, EVENT_OBJECT_TABLE, ACTION_STATEMENT, 'trigger' FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA" + userSchemas,
	"SELECT TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION, 'view' FROM information_schema.VIEWS WHERE TABLE_SCHEMA" + userSchemas,
	"SELECT ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION, 'routine' FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA" + userSchemas,
}

// storedProgram is a view, a routine, or a trigger under the name of its table.
type storedProgram struct{ schema, name, definition, kind string }

// storedPrograms lists the programs by the words in their definitions.
type storedPrograms map[string][]*storedProgram

func readStoredPrograms(ctx context.Context, c *conn) (storedPrograms, error) {
	all, room := storedPrograms{}, maxStoredPrograms
	for _, query := range definitionQueries {
		rows, err := c.all(ctx, fmt.Sprintf("%s LIMIT %d", query, room))
		if err != nil {
			return nil, err
		}
		room -= len(rows)
		for _, row := range rows {
			all.add(&storedProgram{string(row[0]), string(row[1]), string(row[2]), string(row[3])})
		}
	}
	return all, nil
}

func (all storedPrograms) add(p *storedProgram) {
	for _, word := range wordsOf(p.definition) {
		all[word] = append(all[word], p)
	}
}

// wordsOf returns the distinct words of a statement in lower case.
func wordsOf(sql string) []string {
	words := strings.FieldsFunc(strings.ToLower(sql), func(r rune) bool { return !isWordCharacter(r) })
	slices.Sort(words)
	return slices.Compact(words)
}

// invokedBy reports whether SQL with the given default database calls the routine, or writes to the view or table.
func (p *storedProgram) invokedBy(sql, database string) bool {
	s := &subject{schema: p.schema, table: p.name, current: database, foldsCase: true}
	if p.kind == "routine" {
		for ts := tokenize(sql); len(ts) > 0; {
			called := ts.accept("CALL")
			if len(ts) > 0 && s.named(&ts) && (called || len(ts) > 0 && ts[0].is("(")) {
				return true
			}
		}
		return false
	}
	// The body of a program has several statements, which can be nested in control structures.
	for ts := tokenize(sql); len(ts) > 0; {
		var statement tokens
		statement, ts, _ = ts.cut(";")
		for i, t := range statement {
			isClause := i > 0 && statement[i-1].is("KEY", "FOR") // ON DUPLICATE KEY UPDATE, FOR UPDATE
			if t.is("INSERT", "REPLACE", "UPDATE", "DELETE", "LOAD") && !isClause && s.analyzeTokens(statement[i:]).unlogged {
				return true
			}
		}
	}
	return false
}

// invokes reports whether invoking p can invoke target. A write to a view can change any table that the view reads.
func (p *storedProgram) invokes(target *storedProgram) bool {
	if p.kind == "view" && target.kind != "routine" {
		// The server qualifies the table names in a view's definition.
		name := strings.ToLower(quote(target.schema) + "." + quote(target.name))
		return strings.Contains(strings.ToLower(p.definition), name)
	}
	return target.invokedBy(p.definition, p.schema)
}

// pathTo returns a view, a routine or a table with a trigger through which a statement can change a table, or an empty
// string.
func (all storedPrograms) pathTo(t *storedProgram, sql, database string) string {
	seen := map[*storedProgram]bool{}
	for queue := []*storedProgram{t}; len(queue) > 0; queue = queue[1:] {
		words := wordsOf(queue[0].name)
		if len(words) == 0 {
			continue
		}
		for _, p := range all[words[0]] {
			if seen[p] || !p.invokes(queue[0]) {
				continue
			}
			if seen[p] = true; p.invokedBy(sql, database) {
				return p.name
			}
			queue = append(queue, p)
		}
	}
	return ""
}

// checkIndirect handles DML in statement format whose target is not the table.
func (r *tableReader) checkIndirect(ctx context.Context, sql, database string) error {
	const logged, fix = "the binlog contains %.200q in statement format", "set binlog_format = 'ROW' in all sessions"
	l := r.log
	if l.programs == nil {
		if err := l.withConnection(ctx, func(c *conn) (err error) {
			l.programs, err = readStoredPrograms(ctx, c)
			return l.server.explain(err)
		}); err != nil {
			return err
		}
	}
	if via := l.programs.pathTo(&storedProgram{schema: r.table.schema, name: r.table.bare}, sql, database); via != "" {
		return r.unlogged(fmt.Sprintf(logged+", which can change table %s through %s, a view, function or table with a trigger (%s)", sql, r.table.name, quote(via), fix))
	}
	if r.Pending.Warning == "" { // a program may be hidden, or have been dropped since
		r.Pending.Warning = fmt.Sprintf(logged+"; if it changed table %s through a view, trigger or function, the results keep the previous rows; %s", sql, r.table.name, fix)
	}
	return nil
}
