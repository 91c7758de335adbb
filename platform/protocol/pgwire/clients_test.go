package pgwire_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// Each program asserts its own results.
func TestClientLibrariesWork(t *testing.T) {
	clients, err := filepath.Abs("../../../bin/pgclients")
	check(t, err)
	if _, err := os.Stat(filepath.Join(clients, "installed")); err != nil && os.Getenv("CI") == "" {
		t.Skip("the PostgreSQL client libraries are missing (.ci/pgclients.sh installs them)")
	}
	s := startWeir(t)
	defineAccounts(t, s)
	host, port, err := net.SplitHostPort(s.PostgresAddress())
	check(t, err)
	python := filepath.Join(clients, "python/bin/python")
	for name, command := range map[string][]string{
		"psycopg":       {python, "use_psycopg.py"},
		"asyncpg":       {python, "use_asyncpg.py"},
		"SQLAlchemy":    {python, "use_sqlalchemy.py"},
		"Django":        {python, "use_django.py"},
		"Sequelize":     {"node", "use_sequelize.cjs"},
		"node-postgres": {"node", "use_pg.cjs"},
		"JDBC":          {"java", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(clients, "jdbc/postgresql.jar"), "UseJdbc.java"},
	} {
		t.Run(name, func(t *testing.T) {
			c := exec.CommandContext(t.Context(), command[0], command[1:]...)
			c.Dir = "testdata/clients"
			c.Env = append(os.Environ(), "PGHOST="+host, "PGPORT="+port, "PGUSER=ann", "PGDATABASE=default", "PGSSLMODE=disable", "NODE_PATH="+filepath.Join(clients, "node/node_modules"))
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func TestCatalogQueriesAreComplete(t *testing.T) {
	s := startWeir(t)
	const tables, columns = 60, 100
	var definitions strings.Builder
	for i := range tables {
		fmt.Fprintf(&definitions, "CREATE TABLE pg_wide%d (c0 INT", i)
		for k := 1; k < columns; k++ {
			fmt.Fprintf(&definitions, ", c%d DECIMAL(9, 3)", k)
		}
		definitions.WriteString(") WITH ('connector' = 'topic', 'topic' = 'samples', 'format' = 'json');")
	}
	define(t, s, definitions.String())
	conn := dial(t, weirURL(s))
	for sql, want := range map[string]string{
		"SELECT count(*) FROM information_schema.columns WHERE table_name LIKE 'pg\\_wide%'":                                       fmt.Sprint(tables * columns),
		"SELECT count(*) FROM information_schema.columns WHERE table_name <> 'v' AND column_name = 'c7'":                           fmt.Sprint(tables),
		"SELECT count(*) FROM information_schema.columns WHERE table_name = 'v' OR column_name = 'mean'":                           "13",
		"SELECT numeric_precision, numeric_scale FROM information_schema.columns WHERE table_name = 'v' AND data_type = 'numeric'": "10|2",
		"SELECT NULL AS c, relname FROM pg_catalog.pg_class WHERE relname ~ '^(v|pg_wide1)$' ORDER BY 2":                           "NULL|pg_wide1; NULL|v",
		"SELECT count(*) FROM pg_wide1": fmt.Sprint(len(samples)),
		"SELECT count(*) FROM pg_index": "0",
		"SELECT count(*) FROM pg_class WHERE relname = 'v' AND oid NOT IN (SELECT inhrelid FROM pg_inherits)": "1",
		"SELECT (pg_catalog.current_schemas(false))[1], current_schemas(true), current_user FROM flink":       "public|{pg_catalog,public}|ann",
		"SELECT mean FROM flink":                   "1",
		"SELECT count(*) FROM pg_catalog.pg_rules": "0",
		"SELECT tablename FROM pg_tables WHERE tablename = 'samples' UNION SELECT rulename FROM pg_rules":     "samples",
		"SELECT relname, rulename FROM pg_class LEFT JOIN pg_rules ON rulename = relname WHERE relname = 'v'": "v|NULL",
		"SELECT pid, now() - query_start FROM pg_stat_activity":                                               "",
	} {
		if got := run(t.Context(), conn, sql).String(); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", sql, got, want)
		}
	}
	for sql, want := range map[string]string{
		"SELECT * FROM pg_timezone_names": "42P01", "SELECT missing FROM v": "42703", "SELECT missing(n) FROM v": "42883", "SELECT 1 / (n - 1) FROM v": "22000",
	} {
		var failure *pgconn.PgError
		if got := run(t.Context(), conn, sql); !errors.As(got.Err, &failure) || failure.Code != want {
			t.Errorf("%s: got %s, want SQLSTATE %s", sql, got, want)
		}
	}
	// Positions count the characters of the whole query string. The mark § precedes them.
	for _, marked := range []string{
		"SET TIME ZONE 'Asia/Tokyo'; SELECT 'é',\n §missing FROM pg_class, flink", "SELECT 'é'; SELECT 1 §^ 2", "SELECT 'é'; COPY v (k, §missing) TO STDOUT",
		"SELECT 'é'; SELECT §json_object()",
	} {
		before, after, _ := strings.Cut(marked, "§")
		var failure *pgconn.PgError
		if err := conn.Exec(t.Context(), before+after).Close(); !errors.As(err, &failure) || int(failure.Position) != len([]rune(before))+1 {
			t.Errorf("%s: got %#v", marked, err)
		}
	}
}

func TestSettingsFollowTransactions(t *testing.T) {
	conn := dial(t, weirURL(startWeir(t))+"&timezone=Asia/Tokyo")
	for _, c := range []struct{ script, want string }{
		{"SET TIME ZONE 'UTC'; RESET ALL", "Asia/Tokyo"},
		{"BEGIN; SET TIME ZONE 'UTC'; ROLLBACK", "Asia/Tokyo"},
		{"BEGIN; SET timezone = 'Europe/Oslo'; SET LOCAL TIME ZONE 'UTC'; COMMIT", "Europe/Oslo"},
		{"RESET TIME ZONE", "Asia/Tokyo"},
	} {
		check(t, conn.Exec(t.Context(), c.script).Close())
		if got := run(t.Context(), conn, "SHOW timezone").String(); got != c.want {
			t.Errorf("after %s the time zone is %s, want %s", c.script, got, c.want)
		}
	}
}
