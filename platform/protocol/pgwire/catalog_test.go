package pgwire_test

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/server"
)

const (
	overSamples = " WITH ('connector' = 'topic', 'topic' = 'samples', 'format' = 'json');"

	// otherObjects include names that require quotes, a computed column before a key, and a table with the name of a key.
	otherObjects = "CREATE TABLE `OrderLines` (twice AS `user` * 2, price DECIMAL(9, 2), `user` INT PRIMARY KEY NOT ENFORCED)" + overSamples +
		"CREATE TABLE plain (a VARCHAR(5), b TIMESTAMP(3), c ARRAY<INT>)" + overSamples +
		"CREATE TABLE days_pkey (a INT)" + overSamples +
		"CREATE TABLE days (`day` DATE PRIMARY KEY NOT ENFORCED)" + overSamples +
		"CREATE MATERIALIZED VIEW copied AS SELECT a FROM plain; CREATE INDEX `ByA` ON copied (a);"

	// equivalentObjects has a table for totals, because PostgreSQL's materialized views have no keys.
	equivalentObjects = `CREATE TABLE accounts (id bigint, "Region" text, name text, PRIMARY KEY ("Region", id));
		CREATE TABLE totals (name text PRIMARY KEY, n bigint); CREATE INDEX by_n ON totals (n DESC, name);
		CREATE TABLE "OrderLines" (twice int, price numeric(9, 2), "user" int PRIMARY KEY);
		CREATE TABLE plain (a varchar(5), b timestamp(3), c int[]);
		CREATE TABLE days_pkey (a int); CREATE TABLE days (day date PRIMARY KEY);
		CREATE MATERIALIZED VIEW copied AS SELECT a FROM plain; CREATE INDEX "ByA" ON copied (a);`

	namedView = `CREATE VIEW named AS SELECT id, "Region" FROM accounts`
)

// defineAccounts creates an empty table with a key, and a materialized view with a key and an index.
func defineAccounts(t *testing.T, s server.Server) {
	t.Helper()
	_, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).CreateTopic(t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: "accounts", Partitions: 1}))
	check(t, err)
	define(t, s, "CREATE TABLE accounts (id BIGINT, `Region` STRING, name STRING, PRIMARY KEY (`Region`, id) NOT ENFORCED)"+
		" WITH ('connector' = 'topic', 'topic' = 'accounts', 'format' = 'json');"+
		"CREATE MATERIALIZED VIEW totals AS SELECT name, COUNT(*) AS n FROM accounts GROUP BY name; CREATE INDEX by_n ON totals (n DESC, name)")
}

func TestCatalogsShowKeysIndexesAndViews(t *testing.T) {
	s := startWeir(t)
	defineAccounts(t, s)
	define(t, s, otherObjects)
	postgrestest.Shared(t).Exec(t, `CREATE DATABASE "default"`)
	t.Cleanup(func() { postgrestest.Shared(t).Exec(t, `DROP DATABASE "default" WITH (FORCE)`) })
	reference := strings.Replace(postgresURL(t), "/"+postgrestest.Database+"?", "/default?", 1)
	d := databases{weir: dial(t, weirURL(s)), postgres: dial(t, reference)}
	check(t, d.postgres.Exec(t.Context(), equivalentObjects+namedView).Close())
	check(t, d.weir.Exec(t.Context(), namedView).Close())

	t.Run("values", func(t *testing.T) {
		file, err := os.ReadFile("testdata/catalogs.sql")
		check(t, err)
		for line := range strings.Lines(string(file)) {
			if !strings.HasPrefix(line, "SELECT") {
				continue
			}
			sql := strings.ReplaceAll(line, "OURS", "'accounts', 'totals', 'OrderLines', 'plain', 'days', 'copied', 'named'")
			if got, want := run(t.Context(), d.weir, sql), run(t.Context(), d.postgres, sql); want.Err != nil || got.String() != want.String() {
				t.Errorf("%s\tWeir:       %s\n\tPostgreSQL: %s", sql, got, want)
			}
		}
	})
	t.Run("definitions", func(t *testing.T) {
		const named, totals = ` SELECT id, "Region" FROM accounts;`, " SELECT name, COUNT(*) AS n FROM accounts GROUP BY name;"
		for sql, want := range map[string]string{
			"SELECT definition FROM pg_views WHERE viewname = 'named'":                        named,
			"SELECT view_definition FROM information_schema.views WHERE table_name = 'named'": named,
			"SELECT pg_get_viewdef('named'), pg_get_viewdef('public.totals'::regclass, true)": named + "|" + totals,
			"SELECT definition FROM pg_matviews WHERE matviewname > 'd' ORDER BY matviewname": totals + ";  SELECT * FROM t;",
		} {
			if got := run(t.Context(), d.weir, sql).String(); got != want {
				t.Errorf("%s\ngot  %s\nwant %s", sql, got, want)
			}
		}
	})
	t.Run("psql", func(t *testing.T) {
		if _, err := exec.LookPath("psql"); err != nil {
			t.Skip("psql is not installed")
		}
		psql := func(url, command string) string {
			out, err := exec.CommandContext(t.Context(), "psql", url, "-XA", "-c", command).CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v\n%s", command, err, out)
			}
			return strings.ReplaceAll(string(out), "|"+postgrestest.Admin, "|ann")
		}
		for _, command := range []string{`\d accounts`, `\d+ "OrderLines"`, `\d copied`, `\d named`, `\d by_n`, `\d days_pkey1`, `\di`, `\dv n*`, `\dm c*`} {
			if got, want := psql(weirURL(s), command), psql(reference, command); got != want {
				t.Errorf("%s\nWeir:\n%s\nPostgreSQL:\n%s", command, got, want)
			}
		}
		if got := psql(weirURL(s), `\d+ named`); !strings.HasSuffix(got, "View definition:\n SELECT id, \"Region\" FROM accounts;\n") {
			t.Errorf("\\d+ named:\n%s", got)
		}
	})
	t.Run("changes", func(t *testing.T) {
		define(t, s, "DROP INDEX by_n; ALTER TABLE days DROP PRIMARY KEY")
		const sql = "SELECT indexname FROM pg_indexes WHERE tablename IN ('totals', 'days')"
		if got := run(t.Context(), d.weir, sql).String(); got != "totals_pkey" {
			t.Errorf("got %s, want totals_pkey", got)
		}
	})
}
