package server

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// collationQueries return only numbers, because a database can show any spelling of a group. Table @k has the key s.
var collationQueries = []string{
	"SELECT id FROM @t WHERE # IN ('a', 'E ', 'ss') OR NULLIF(#, 'B') IS NULL",
	"SELECT id FROM @t WHERE # LIKE 'A%' OR # LIKE '_e'",
	"SELECT id FROM @t WHERE LOWER(#) = 'É' OR COALESCE(#, 'b ') = 'b'",
	"SELECT id FROM @t WHERE # BETWEEN 'a' AND 'E'",
	"SELECT a.id, b.id AS other FROM @t a LEFT JOIN @k b ON a.# = b.#",
	"SELECT a.id, b.id AS other FROM @t a JOIN @k b USING (#)",
	"SELECT a.id, b.id AS other FROM @t a JOIN @k b ON a.s = b.raw",
	"SELECT id FROM @t WHERE # NOT IN (SELECT # FROM @k WHERE # IS NOT NULL)",
	"SELECT id, (SELECT COUNT(*) FROM @t b WHERE b.# = a.#) AS n FROM @k a",
	"SELECT MIN(id) AS id, COUNT(*) AS n FROM @t GROUP BY #, e HAVING # <> 'A'",
	"SELECT COUNT(DISTINCT #) AS n FROM @t",
	"SELECT a.id FROM @t a JOIN (SELECT DISTINCT # AS v FROM @t) d ON d.v = a.#",
	"SELECT COUNT(*) AS n FROM (SELECT # FROM @t UNION SELECT # FROM @k) d",
	"SELECT COUNT(*) AS n FROM (SELECT # FROM @t EXCEPT SELECT # FROM @k) d",
	"SELECT id FROM @t WHERE # = (SELECT MAX(#) FROM @t) OR LEAST(COALESCE(#, 'a'), 'B') = 'b'",
	"SELECT id, COUNT(*) OVER (PARTITION BY #) AS n, RANK() OVER (ORDER BY #) AS r FROM @t WHERE # IS NOT NULL",
	"SELECT id FROM @t WHERE # IS NOT NULL ORDER BY e, # DESC, id LIMIT 7",
	"SELECT id FROM @t WHERE e > 'small' OR e = (SELECT MAX(e) FROM @k)",
}

const collationLabels = "('small', 'it''s]', 'Large')"

func TestQueriesFollowMySQLCollations(t *testing.T) {
	t.Parallel()
	db, e := mysqltest.Shared(t), startEditing(t)
	columns := "id INT, s VARCHAR(9) COLLATE utf8mb4_general_ci, u VARCHAR(9) COLLATE utf8mb4_unicode_ci, raw CHAR(9) COLLATE utf8mb4_nopad_bin, e ENUM" + collationLabels
	if !db.Maria() {
		columns = strings.NewReplacer("unicode_ci", "0900_ai_ci", "nopad", "0900").Replace(columns)
	}
	e.compareCollations(db, e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, ""), columns, columns)
}

func TestQueriesIgnoreTrailingSpacesInMySQLBinaryCollations(t *testing.T) {
	t.Parallel()
	db, e := mysqltest.Shared(t), startEditing(t)
	const columns = "id INT, s VARCHAR(9) COLLATE utf8mb4_bin, u CHAR(9) COLLATE utf8mb4_bin, raw VARCHAR(9) COLLATE utf8mb4_bin, e ENUM" + collationLabels + " COLLATE utf8mb4_bin"
	e.compareCollations(db, e.databaseOptions("mysql", db.URL(), mysqltest.Admin, mysqltest.Password, ""), columns, columns)
}

func TestQueriesFollowPostgresStringTypes(t *testing.T) {
	t.Parallel()
	db, e := postgresForCDC(t), startEditing(t)
	db.Exec(t, "CREATE EXTENSION IF NOT EXISTS citext; DROP TYPE IF EXISTS shirt CASCADE; CREATE TYPE shirt AS ENUM "+collationLabels)
	const columns = `id INT, s CITEXT COLLATE "C", u CHAR(%d) COLLATE "C", raw TEXT, e shirt`
	e.compareCollations(db, e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, ""), fmt.Sprintf(columns, 4), fmt.Sprintf(columns, 6))
}

// compareCollations compares views, ad hoc queries and a keyed sink with the database's results while rows change.
func (e *editing) compareCollations(db databasetest.Server, options, columns, keyedColumns string) {
	t, random := e.t, rand.New(rand.NewPCG(1, 176))
	plain, keyed, counts := db.Table(t, columns+", PRIMARY KEY (id)"), db.Table(t, keyedColumns+", PRIMARY KEY (s)"), db.Table(t, columns+", PRIMARY KEY (s)")
	options, _, _ = strings.Cut(strings.Replace(options, "'connector'", "'type'", 1), ", 'table'")
	catalog := "CREATE CATALOG c WITH (" + options + ");"
	inWeir, inDatabase := strings.NewReplacer("@t", "c."+plain, "@k", "c."+keyed).Replace, strings.NewReplacer("@t", plain, "@k", keyed).Replace
	expected := func(sql string) (rows []string) {
		for _, row := range db.Rows(t, inDatabase(sql)) {
			rows = append(rows, "["+strings.ReplaceAll(row, " ", ",")+"]")
		}
		return rows
	}
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	word := func() string {
		return "'" + pick("a", "A", "b", "B", "e", "E", "é", "ß", "ss", "") + pick("", "", "", " ", "\t", "E") + "'"
	}
	row := func(id int, s string) string {
		return fmt.Sprintf("(%d, %s, %s, %s, %s)", id, s, pick(word(), word(), word(), "NULL"), word(), pick("'small'", "'it''s]'", "'Large'"))
	}
	change := func() {
		sql := "BEGIN;"
		for range 30 {
			id, key := random.IntN(40), word()
			sql += fmt.Sprintf("DELETE FROM @t WHERE id IN (%d, %d); INSERT INTO @t VALUES %s;", id, random.IntN(80), row(id, pick(word(), word(), word(), "NULL")))
			sql += fmt.Sprintf("UPDATE @t SET s = %s WHERE id = %d; UPDATE @k SET s = %[1]s WHERE s = %[1]s;", word(), random.IntN(40))
			sql += fmt.Sprintf("DELETE FROM @k WHERE s IN (%s, %s); INSERT INTO @k VALUES %s;", key, word(), row(id, key))
		}
		db.Exec(t, inDatabase(sql+"COMMIT"))
	}
	script := editingSettings + "SET 'parallelism.default' = '2';" + catalog + "INSERT INTO c." + counts + " (s, id) SELECT s, CAST(COUNT(*) AS INT) FROM @t WHERE s IS NOT NULL GROUP BY s;"
	change()
	for i, sql := range collationQueries {
		script += fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS %s;\n", i, strings.ReplaceAll(sql, "#", "s"))
		sql = strings.ReplaceAll(sql, "#", "u")
		if got, _ := asked(e.ctx, t, e.url, catalog+inWeir(sql)); !slices.Equal(got, databasetest.Sorted(expected(sql))) {
			t.Errorf("%s\n got %v\nwant %v", sql, got, databasetest.Sorted(expected(sql)))
		}
	}
	script += `CREATE MATERIALIZED VIEW copy_t AS SELECT * FROM @t; CREATE MATERIALIZED VIEW copy_k AS SELECT * FROM @k; CREATE INDEX by_s ON copy_t (s);
		CREATE MATERIALIZED VIEW spellings AS SELECT s, COUNT(*) AS n FROM @t GROUP BY s;`
	e.mustApply(&weirv1.ApplyPipelineRequest{File: inWeir(script)}, nil)
	e.untilReadable("SELECT * FROM v0")
	inViews := strings.NewReplacer("@t", "copy_t", "@k", "copy_k", "#", "s").Replace
	reader := "SET 'pipeline.name' = 'reader';"
	for i, sql := range collationQueries {
		reader += fmt.Sprintf("CREATE MATERIALIZED VIEW r%d AS %s;\n", i, inViews(sql))
	}
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: reader})); err != nil {
		t.Fatal(err)
	}
	e.untilReadable("SELECT * FROM r0")
	for round := range 3 {
		change()
		for i, sql := range collationQueries {
			want := expected(strings.ReplaceAll(sql, "#", "s"))
			e.until(fmt.Sprint("SELECT * FROM v", i), want)
			if e.until(fmt.Sprint("SELECT * FROM r", i), want); round == 0 {
				e.until(inViews(sql), want)
			}
		}
		for _, value := range []string{"'a'", "'B '", "'E'", "'ss'"} { // these are answered by key or from the index
			e.until("SELECT id FROM copy_k WHERE s = "+value, expected("SELECT id FROM @k WHERE s = "+value))
			e.until("SELECT n FROM spellings WHERE s = "+value, expected("SELECT COUNT(*) FROM @t WHERE s = "+value+" GROUP BY s"))
			for _, sql := range []string{"SELECT id FROM @t WHERE s = " + value, "SELECT id + 1 FROM @t WHERE s IN ('b', " + value + ")", "SELECT id FROM @t WHERE s > " + value + " ORDER BY s, id LIMIT 3"} {
				e.until(inViews(sql), expected(sql))
				if _, notes := asked(e.ctx, t, e.url, inViews(sql)); !strings.Contains(notes, "index by_s") {
					t.Errorf("%s does not use the index: %s", sql, notes)
				}
			}
		}
		eventually(t, "the sink has one row per group", func() bool {
			return slices.Equal(expected("SELECT id FROM "+counts+" ORDER BY s"), expected("SELECT COUNT(*) FROM @t WHERE s IS NOT NULL GROUP BY s ORDER BY s"))
		})
	}
}

func TestAChangedCollationStopsOnlyAPipelineThatComparesTheColumn(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		db, e := postgresForCDC(t), startEditing(t)
		db.Exec(t, "CREATE EXTENSION IF NOT EXISTS citext")
		table := db.Table(t, "id int PRIMARY KEY, email text, name text")
		e.changeCollations(db, table, e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, table), "ALTER %s TYPE citext")
	})
	t.Run("mysql", func(t *testing.T) {
		db, e := mysqltest.Shared(t), startEditing(t)
		table := db.Table(t, "id int PRIMARY KEY, email varchar(9) COLLATE utf8mb4_bin, name varchar(9) COLLATE utf8mb4_bin")
		e.changeCollations(db, table, e.databaseOptions("mysql-cdc", db.URL(), mysqltest.Admin, mysqltest.Password, table), "MODIFY %s varchar(9) COLLATE utf8mb4_general_ci")
	})
}

// changeCollations makes the columns name and email case-insensitive, with a format for a clause of ALTER TABLE.
func (e *editing) changeCollations(db databasetest.Server, table, options, clause string) {
	db.Exec(e.t, "INSERT INTO "+table+" VALUES (1, 'ann', 'a'), (2, 'Ann', 'a')")
	script := editingSettings + "CREATE TABLE users (id INT, email STRING, name STRING, PRIMARY KEY (id) NOT ENFORCED) WITH (" + options + ");" +
		"CREATE MATERIALIZED VIEW v AS SELECT COUNT(name) AS n FROM users GROUP BY email;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilReadable("SELECT * FROM v")
	db.Exec(e.t, "ALTER TABLE "+table+" "+fmt.Sprintf(clause, "name"))
	db.Exec(e.t, "INSERT INTO "+table+" VALUES (3, 'ann', 'a')")
	e.until("SELECT * FROM v", []string{"[1]", "[2]"})

	db.Exec(e.t, "ALTER TABLE "+table+" "+fmt.Sprintf(clause, "email"))
	e.untilStatus("p", func(p *weirv1.Pipeline) bool {
		return p.GetState() == "failed" && strings.Contains(p.GetError(), "the collation of column email")
	})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, nil)
	e.until("SELECT * FROM v", []string{"[3]"})
}

func TestAReadTokenGetsTheCollationsOfPersistentTablesOnly(t *testing.T) {
	const script = "SELECT * FROM t; CREATE TABLE t (s STRING) WITH ('connector' = 'postgres', 'url' = 'postgres://u@db/shop', 'table' = 't')"
	s := &pipelines.Service{}
	s.Options.Describe = func(ctx context.Context, _, _ string, _ json.RawMessage) (connector.Description, error) {
		if auth.From(ctx).Role != catalog.RoleDeploy {
			return connector.Description{}, auth.ErrDenied
		}
		return connector.Description{Columns: schema.MustParse("s:utf8"), NativeTypes: map[string]string{"s": "citext"}}, nil
	}
	for how, want := range map[pipelines.Inference]string{{Persistent: true}: "citext')", {}: "unknown')", {Draft: true}: "STRING)"} {
		got, err := s.Infer(auth.With(t.Context(), auth.Principal{Role: catalog.RoleRead}), "default", frontend.ParseSQL(nil, script), how)
		if err != nil {
			t.Errorf("%+v: %v", how, err)
		} else if !strings.Contains(got.SQL.Text, want) {
			t.Errorf("%+v: got %s; want %s", how, got.SQL.Text, want)
		}
	}
}
