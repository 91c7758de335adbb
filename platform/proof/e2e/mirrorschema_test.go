package e2e

import (
	"fmt"
	"strings"
)

// mirroredTable is a table with the integer column id, and other integer columns that migrations change.
type mirroredTable struct {
	name    string
	columns []string
	fixed   string // further columns to compare
}

// createSchema creates the tables in the source, or in a destination that exists before the mirror.
func (m *mirrorRun) createSchema(e *databaseEnd) {
	e.run(m.t, "CREATE TABLE @.parents (id int PRIMARY KEY, v int, favorite int); CREATE TABLE @.children (id int PRIMARY KEY, v int, parent int, FOREIGN KEY (parent) REFERENCES @.parents (id)); "+
		"ALTER TABLE @.parents ADD FOREIGN KEY (favorite) REFERENCES @.children (id); CREATE TABLE @.keyless (id int, v int)")
	if e.kind == "mysql" {
		e.run(m.t, "CREATE TABLE @.plain (id int PRIMARY KEY, v int, serial int AUTO_INCREMENT UNIQUE, twice int AS (id * 2) STORED, body longtext); "+
			"CREATE TABLE @.parts (id int PRIMARY KEY, v int) PARTITION BY RANGE (id) (PARTITION low VALUES LESS THAN (500), PARTITION high VALUES LESS THAN MAXVALUE)")
		return
	}
	e.run(m.t, "CREATE TABLE @.plain (id int PRIMARY KEY, v int, serial int GENERATED ALWAYS AS IDENTITY, twice int GENERATED ALWAYS AS (id * 2) STORED, body text); "+
		"CREATE TABLE @.parts (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE @.low PARTITION OF @.parts FOR VALUES FROM (0) TO (500); "+
		"CREATE TABLE @.high PARTITION OF @.parts DEFAULT; ALTER TABLE @.keyless REPLICA IDENTITY FULL")
	if m.from.kind == m.to.kind {
		e.run(m.t, "CREATE TYPE @.size AS ENUM ('m'); CREATE TABLE @.strict (id int PRIMARY KEY, v int, size @.size, n int NOT NULL DEFAULT 1 CHECK (n > 0)) PARTITION BY RANGE (id); "+
			"CREATE TABLE @.positive PARTITION OF @.strict FOR VALUES FROM (0) TO (MAXVALUE); ALTER TABLE @.children ADD code int; CREATE UNIQUE INDEX codes ON @.children (code)")
	}
	if e == m.to {
		e.run(m.t, "CREATE FUNCTION @.slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.1); RETURN NULL; END'; "+
			"CREATE TRIGGER slow AFTER INSERT OR UPDATE ON @.plain EXECUTE FUNCTION @.slow()")
	}
}

func (m *mirrorRun) fillSchema() {
	for _, table := range [][2]string{{"plain", ", serial, twice, md5(body)"}, {"parents", ", favorite"}, {"children", ", parent"}, {"parts"}, {"keyless"}} {
		m.tables = append(m.tables, &mirroredTable{name: table[0], columns: []string{"v"}, fixed: table[1]})
		m.insert(table[0], 0, 1500)
	}
	if m.nextID = 1500; m.from.kind == "postgres" && m.to.kind == "postgres" {
		m.from.run(m.t, "CREATE TYPE @.mood AS ENUM ('calm'); ALTER TABLE @.plain ADD n numeric DEFAULT 1 / 3e30, ADD at timestamptz DEFAULT 'infinity', "+
			"ADD day date DEFAULT '0044-03-15 BC', ADD list int[] DEFAULT '[0:1]={1,NULL}', ADD f real DEFAULT 'NaN', ADD mood @.mood DEFAULT 'calm', ADD raw bytea DEFAULT '\\x00ff'")
		m.tables[0].fixed += ", n, at, day, list, f, mood, raw"
		m.tables[2].fixed += ", code"
		m.tables = append(m.tables, &mirroredTable{name: "strict", columns: []string{"v"}, fixed: ", size, n"})
	}
}

func (m *mirrorRun) insert(table string, from, n int) {
	ids := make([]string, n)
	for i := range ids {
		if ids[i] = fmt.Sprint(from + i); table == "keyless" {
			ids[i] = fmt.Sprint(from + i/2)
		}
	}
	m.from.run(m.t, "INSERT INTO @.%s (id) VALUES (%s)", table, strings.Join(ids, "), ("))
}

// write changes some rows.
func (m *mirrorRun) write() {
	for range 4 {
		table, some := m.tables[m.IntN(len(m.tables))], fmt.Sprint("MOD(id, 50) = ", m.IntN(50))
		m.nextID += 20
		switch linked := table.name == "parents" || table.name == "children"; m.IntN(5) {
		case 0:
			m.insert(table.name, m.nextID, 20)
		case 1:
			if linked {
				m.from.run(m.t, "BEGIN; UPDATE @.parents SET favorite = NULL WHERE %s; DELETE FROM @.children WHERE %[1]s; DELETE FROM @.parents WHERE %[1]s; COMMIT", some)
			} else {
				m.from.run(m.t, "DELETE FROM @.%s WHERE %s; UPDATE @.%[1]s SET id = %[3]d WHERE id = %d", table.name, some, m.nextID, m.IntN(1500))
			}
		case 2:
			m.from.run(m.t, "BEGIN; INSERT INTO @.parents (id) VALUES (%d); INSERT INTO @.children (id, parent) VALUES (%[1]d, %[1]d); UPDATE @.parents SET favorite = id WHERE id = %[1]d; COMMIT", m.nextID)
		default:
			m.from.run(m.t, "UPDATE @.%s SET %s = %d WHERE %s", table.name, table.columns[m.IntN(len(table.columns))], m.nextID, some)
		}
	}
}

// migrations is the number of kinds of schema changes.
const migrations = 11 + len(relaxations)

// relaxations are migrations between PostgreSQL servers, each with a change that the previous schema would reject.
var relaxations = [...][2]string{
	{"CREATE TABLE @.negative PARTITION OF @.strict FOR VALUES FROM (-1000000) TO (-1)", "INSERT INTO @.strict (id) VALUES (-%d)"},
	{"CREATE TABLE @.loaded (LIKE @.strict INCLUDING ALL); INSERT INTO @.loaded (id) VALUES (-2000000)",
		"SELECT pg_sleep(3); ALTER TABLE @.strict ATTACH PARTITION @.loaded FOR VALUES FROM (MINVALUE) TO (-1000000); INSERT INTO @.strict (id) VALUES (-2000000 - %d)"},
	{"ALTER TABLE @.strict DETACH PARTITION @.positive; ALTER TABLE @.strict ATTACH PARTITION @.positive FOR VALUES FROM (-1) TO (MAXVALUE)", "INSERT INTO @.strict (id, n) VALUES (-1, %d)"},
	{"ALTER TYPE @.size ADD VALUE 's' BEFORE 'm'", "INSERT INTO @.strict (id, size) VALUES (%d, 's')"},
	{"ALTER TABLE @.strict ALTER n DROP NOT NULL", "INSERT INTO @.strict (id, n) VALUES (%d, NULL)"},
	{"ALTER TABLE @.strict DROP CONSTRAINT strict_n_check, ADD CHECK (n >= 0); DROP INDEX @.codes", "INSERT INTO @.strict (id, n) VALUES (%d, 0); UPDATE @.children SET code = 1"},
}

func (m *mirrorRun) migrate(kind int) {
	m.nextID += 20
	table, name, mysql := m.tables[m.IntN(len(m.tables))], fmt.Sprint("n", m.nextID), m.from.kind == "mysql"
	column, sql := &table.columns[m.IntN(len(table.columns))], "ALTER TABLE @."+table.name
	switch {
	case kind >= migrations-len(relaxations):
		if mysql || m.to.kind == "mysql" {
			return
		}
		steps := relaxations[migrations-1-kind]
		m.awaitEqual() // a constraint that is dropped before the mirror starts counts as the destination's own
		m.from.run(m.t, "%s", steps[0])
		sql = fmt.Sprintf(steps[1], m.nextID+1)
	case kind == 0:
		sql, table.columns = sql+" ADD "+name+" int DEFAULT 7", append(table.columns, name)
	case kind == 1:
		sql, *column = sql+" RENAME COLUMN "+*column+" TO "+name, name
	case kind == 2:
		sql += fmt.Sprintf(map[bool]string{true: " MODIFY %s bigint", false: " ALTER %s TYPE bigint"}[mysql]+"; UPDATE @.%s SET %[1]s = 5000000000 WHERE id < 9", *column, table.name)
	case kind == 3:
		sql += " DROP " + *column + ", ADD " + *column + " int DEFAULT 8"
	case kind == 4:
		sql, m.tables = "CREATE TABLE @."+name+" (id int PRIMARY KEY, v int); INSERT INTO @."+name+" SELECT id, 1 FROM @.parts", append(m.tables, &mirroredTable{name: name, columns: []string{"v"}})
	case kind == 5 && mysql:
		sql = "ALTER TABLE @.parts TRUNCATE PARTITION high"
	case kind == 5:
		sql = "DROP TABLE @.high; CREATE TABLE @.high PARTITION OF @.parts DEFAULT"
	case kind == 6:
		sql = "TRUNCATE @." + []string{"keyless", "parts"}[m.IntN(2)]
	case kind == 7: // large rows, whose output is spilled at full size
		sql = fmt.Sprintf("UPDATE @.plain SET body = repeat(md5('%s'), 100000) WHERE id < %d", name, cdcSize(2, 30))
	case kind == 8:
		sql = "ALTER TABLE @.plain " + map[bool]string{true: "MODIFY twice int", false: "ALTER twice DROP EXPRESSION"}[mysql] + "; UPDATE @.plain SET twice = 77 WHERE id < 99"
	case kind == 9 && !mysql:
		sql = "DO $$ DECLARE p text; BEGIN FOR p IN SELECT pubname FROM pg_publication WHERE NOT puballtables LOOP EXECUTE 'DROP PUBLICATION ' || p; END LOOP; END $$"
	case mysql:
		sql = "CREATE TABLE @.next LIKE @.keyless; INSERT INTO @.next (id) VALUES (1), (1); RENAME TABLE @.keyless TO @.old, @.next TO @.keyless; DROP TABLE @.old"
	default:
		sql = "CREATE TABLE @.next (LIKE @.keyless); ALTER TABLE @.next REPLICA IDENTITY FULL; INSERT INTO @.next (id) VALUES (1), (1); DROP TABLE @.keyless; ALTER TABLE @.next RENAME TO keyless"
	}
	m.t.Log(sql)
	m.from.run(m.t, "%s", sql)
}
