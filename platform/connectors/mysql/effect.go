package mysql

import (
	"cmp"
	"slices"
	"strings"
)

// effect is what a statement in the binlog does to the captured table.
type effect struct {
	unlogged  bool // it changes rows without row events
	truncated bool // that change is the removal of all rows
	altered   bool // it may change the table's definition
	// reshaped is set if the definition after the statement cannot be used for the rows and statements before it.
	reshaped  bool
	versioned bool                  // it turns on system versioning
	replaced  bool                  // another table takes the name
	filled    []string              // captured columns that get their values from elsewhere
	retyped   map[string]definition // the new types of captured columns
	redefined []string              // the old and new names of all columns that it adds, drops or modifies
	converted bool                  // it converts all strings to another character set
	// ignoresErrors is set for ALTER IGNORE, which adjusts values that do not fit a new type.
	ignoresErrors bool
	clauses       []tokens // of an ALTER TABLE
}

// ofEitherTable returns the effect of a statement that may concern a temporary table with the captured table's name. Only the
// server then knows the definition, and only a new snapshot is correct in both cases.
func (e effect) ofEitherTable() effect {
	if !e.altered || e.unlogged || e.versioned {
		return e
	}
	return effect{altered: true, reshaped: true, replaced: true}
}

// subject is the captured table as a statement sees it.
type subject struct {
	schema, table string
	columns       []string // that are captured
	current       string   // the statement's default database
	// foldsCase is set if the server ignores the case of table and database names.
	foldsCase bool
}

func (s *subject) same(a, b string) bool { return a == b || s.foldsCase && strings.EqualFold(a, b) }

// named consumes a table name and reports whether it is the captured table.
func (s *subject) named(ts *tokens) bool {
	schema, table := s.current, ts.next().text
	if ts.accept(".") {
		schema, table = table, ts.next().text
	}
	return s.same(schema, s.schema) && s.same(table, s.table)
}

// mentioned reports whether any name in ts is the captured table.
func (s *subject) mentioned(ts tokens) bool {
	for len(ts) > 0 {
		if s.named(&ts) {
			return true
		}
	}
	return false
}

func (s *subject) captures(column string) bool { return hasName(s.columns, column) }

// fromVerb returns the tokens of a statement, starting at its verb.
func fromVerb(sql string) tokens {
	ts := tokenize(sql)
	if ts.accept("SET") { // MariaDB's SET STATEMENT ... FOR
		_, ts, _ = ts.cut("FOR")
	}
	if ts.accept("WITH") {
		prefix, _, _ := ts.cut("UPDATE", "DELETE")
		ts = ts[len(prefix):]
	}
	return ts
}

// modifiers can precede the table name in DML.
var modifiers = []string{"LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "IGNORE", "INTO", "FROM", "TABLE"}

// writesIndirectly reports whether a statement is DML that can change any table through a view, a trigger or a function.
func writesIndirectly(sql, currentDatabase string) bool {
	ts := fromVerb(sql)
	switch verb := ts.next(); {
	case verb.is("INSERT", "REPLACE", "UPDATE", "DELETE"):
		ts.skip(modifiers...)
		if len(ts) > 1 && ts[1].is(".") {
			currentDatabase = ts[0].text
		}
		// Managed services write heartbeats to the first, and pt-table-checksum its results to the second.
		return currentDatabase != "mysql" && currentDatabase != "percona"
	case verb.is("CREATE"):
		ts.skip("OR", "REPLACE", "TEMPORARY")
		return ts.accept("TABLE") && slices.ContainsFunc(ts, func(t token) bool { return t.is("SELECT") })
	default:
		return verb.is("SELECT", "DO", "LOAD")
	}
}

// analyze determines the effect of a statement.
func (s *subject) analyze(sql string) effect { return s.analyzeTokens(fromVerb(sql)) }

func (s *subject) analyzeTokens(ts tokens) (e effect) {
	switch verb := ts.next(); {
	case verb.is("INSERT", "REPLACE", "TRUNCATE"):
		ts.skip(modifiers...)
		e.unlogged = s.named(&ts)
		e.truncated = e.unlogged && verb.is("TRUNCATE")
	case verb.is("UPDATE", "DELETE"):
		tables, _, _ := ts.cut("SET", "WHERE")
		e.unlogged = s.mentioned(tables)
	case verb.is("LOAD"):
		_, ts, _ = ts.cut("TABLE")
		e.unlogged = s.named(&ts)
	case verb.is("DROP"), verb.is("CREATE") && ts.accept("OR") && ts.accept("REPLACE"):
		switch kind := ts.next(); {
		case kind.is("DATABASE", "SCHEMA"):
			ts.skip("IF", "EXISTS")
			e.unlogged = s.same(ts.next().text, s.schema)
		case kind.is("TABLE", "TABLES") && verb.is("DROP"):
			e.unlogged = s.mentioned(ts)
		case kind.is("TABLE"):
			e.unlogged = s.named(&ts)
		}
		e.reshaped = e.unlogged
	case verb.is("CREATE") && ts.accept("TABLE"):
		ts.skip("IF", "NOT", "EXISTS")
		e.altered = s.named(&ts)
	case verb.is("CREATE") && ts.accept("UNIQUE"):
		if _, ts, _ = ts.cut("ON"); s.named(&ts) {
			e.altered, e.clauses = true, []tokens{append(tokenize("ADD UNIQUE"), ts...)}
		}
	case verb.is("RENAME") && ts.accept("TABLE", "TABLES"):
		s.rename(ts, &e)
	case verb.is("ALTER"):
		s.alter(ts, &e)
	}
	e.reshaped = e.reshaped || e.replaced
	e.altered = e.altered || e.reshaped
	return e
}

func (s *subject) rename(ts tokens, e *effect) {
	for ts.skip("IF", "EXISTS"); len(ts) > 0; ts.accept(",") {
		if s.named(&ts) {
			e.unlogged, e.reshaped, e.replaced = true, true, false
		}
		if _, ts, _ = ts.cut("TO"); s.named(&ts) {
			e.unlogged, e.replaced = false, true
		}
	}
}

func (s *subject) alter(ts tokens, e *effect) {
	ts.skip("ONLINE")
	ignore := ts.accept("IGNORE") // deletes the rows that violate a new constraint or fit no partition
	if !ts.accept("TABLE") {
		return
	}
	ts.skip("IF", "EXISTS")
	e.altered = s.named(&ts)
	if ts.skip("NOWAIT"); ts.accept("WAIT") {
		ts.next()
	}
	for len(ts) > 0 {
		var clause tokens
		clause, ts, _ = ts.cut(",")
		if e.altered {
			e.clauses = append(e.clauses, clause)
		}
		_, other, exchanges := clause.cut("TABLE") // EXCHANGE PARTITION, CONVERT TABLE
		_, _, constrains := clause.cut("UNIQUE", "PRIMARY", "CHECK", "PARTITION")
		switch {
		case exchanges && (e.altered || s.named(&other)), e.altered && ignore && constrains:
			e.unlogged = true
		case e.altered:
			s.clause(clause, e)
			e.ignoresErrors = ignore
		case clause.accept("RENAME") && !clause.accept("COLUMN", "INDEX", "KEY"):
			clause.skip("TO", "AS")
			e.replaced = s.named(&clause)
		}
	}
}

// notColumns follow ADD or DROP in clauses that leave the columns alone.
var notColumns = []string{"INDEX", "KEY", "UNIQUE", "PRIMARY", "FOREIGN", "CONSTRAINT", "CHECK", "FULLTEXT", "SPATIAL", "PARTITION"}

// clause analyzes one clause of an ALTER TABLE of the captured table.
func (s *subject) clause(ts tokens, e *effect) {
	if before, _, found := ts.cut("VERSIONING"); found && len(before) >= 2 && before[len(before)-1].is("SYSTEM") && before[len(before)-2].is("ADD", "WITH") {
		e.versioned = true
		return
	}
	if discardsRows(ts) {
		e.unlogged = true
		return
	}
	e.reshaped = e.reshaped || setsCharset(ts)
	verb := ts.next()
	switch {
	case verb.is("TRUNCATE", "DISCARD", "IMPORT"), verb.is("DROP") && ts.accept("PARTITION"):
		e.unlogged = true
		return
	case verb.is("CONVERT"): // TO CHARACTER SET
		e.reshaped, e.converted = true, true
		return
	case !verb.is("ADD", "DROP", "MODIFY", "CHANGE", "RENAME"), ts.accept(notColumns...):
		return
	case verb.is("RENAME") && !ts.accept("COLUMN"):
		if ts.skip("TO", "AS"); !s.named(&ts) {
			e.unlogged, e.reshaped = true, true
		}
		return
	}
	ts.skip("COLUMN", "IF", "NOT", "EXISTS")
	if verb.is("ADD") && ts.accept("(") {
		for ; len(ts) > 0; _, ts, _ = ts.cut(",") {
			if name := ts.next().text; s.captures(name) {
				e.filled = append(e.filled, name)
			}
		}
		return
	}
	from := ts.next().text
	to := from
	if verb.is("CHANGE", "RENAME") {
		ts.skip("TO")
		to = ts.next().text
	}
	e.redefined = append(e.redefined, slices.Compact([]string{from, to})...)
	_, _, generated := ts.cut("AS")
	_, _, moved := ts.cut("FIRST", "AFTER")
	e.reshaped = e.reshaped || moved || verb.is("DROP") || from != to || !verb.is("ADD") && (s.captures(from) || s.captures(to))
	switch {
	case !s.captures(to), verb.is("DROP"):
	case verb.is("ADD"), generated, !strings.EqualFold(from, to):
		e.filled = append(e.filled, to)
	case !verb.is("RENAME"):
		if e.retyped == nil {
			e.retyped = map[string]definition{}
		}
		e.retyped[to] = columnType(ts)
	}
}

// proxyEngines present rows that are stored elsewhere, and can change without row events for the table.
var proxyEngines = []string{"MERGE", "MRG_MYISAM", "FEDERATED", "CONNECT", "SPIDER", "SPHINX", "OQGRAPH"}

// discardsRows reports whether a clause moves the table to an engine that stores no rows of its own.
func discardsRows(ts tokens) bool {
	_, ts, found := ts.cut("ENGINE")
	ts.skip("=")
	engine := ts.next()
	name := cmp.Or(engine.literal, engine.text)
	return found && (strings.EqualFold(name, "BLACKHOLE") || hasName(proxyEngines, name))
}

// columnType reads the type at the start of a column definition, such as decimal(10,2), with ZEROFILL and AUTO_INCREMENT.
func columnType(ts tokens) definition {
	d := definition{Kind: strings.ToLower(ts.next().text)}
	d.Type = d.Kind
	ts.accept("PRECISION")
	for inside := len(ts) > 0 && ts[0].is("("); inside && len(ts) > 0; {
		t := ts.next()
		if inside = !t.is(")"); t.is("'") {
			t.text = text(t.literal)
		}
		d.Type += t.text
	}
	if _, _, zerofill := ts.cut("ZEROFILL"); zerofill {
		d.Type += " zerofill"
	}
	_, _, d.AutoIncrement = ts.cut("AUTO_INCREMENT")
	return d
}
