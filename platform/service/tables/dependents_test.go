package tables_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/base/backoff"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/server"
)

const soldTable = "CREATE TABLE sales (city STRING, net INT, gross INT) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json')"

func withSales(t *testing.T, changes ...func(*server.Options)) (*user, string) {
	t.Parallel()
	u, s := start(t, t.TempDir(), changes...)
	t.Cleanup(func() { s.Close() })
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","net":100,"gross":125,"tax":25}`, `{"city":"Rome","net":10,"gross":12,"tax":2}`)
	return u, s.PostgresAddress()
}

func connectWithCache(t *testing.T, address string) *pgx.Conn {
	conn, err := pgx.Connect(t.Context(), "postgres://ann@"+address+"/?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

func TestAViewKeepsTheColumnsThatItWasCreatedWith(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW named (place, price, total) AS SELECT * FROM sales", "created view named")
	u.wants("CREATE MATERIALIZED VIEW stored AS SELECT * FROM sales", "created")
	u.await("SELECT * FROM stored ORDER BY city", "city net gross\nOslo 100 125\nRome 10 12")

	u.wants("ALTER TABLE sales ADD tax INT FIRST", "changed table sales")
	u.wants("ALTER TABLE sales MODIFY net INT AFTER gross", "changed table sales")
	u.wants("SELECT * FROM named ORDER BY place", "place price total\nOslo 100 125")
	u.wants("SELECT * FROM stored ORDER BY city", "city net gross\nOslo 100 125")

	u.wants("ALTER TABLE sales DROP net", "would break view named", "pipeline stored")
	u.wants("ALTER TABLE sales DROP tax", "changed table sales")
	u.wants("ALTER TABLE sales RENAME TO orders; CREATE VIEW sales AS SELECT 'x' AS city, 0 AS net, 0 AS gross", "created view sales")
	u.publish(`{"city":"Bern","net":1,"gross":2}`)
	u.wants("SELECT * FROM named ORDER BY place", "Bern 1 2\nOslo 100 125")
	u.await("SELECT * FROM stored ORDER BY city", "Bern 1 2\nOslo 100 125")
}

func TestAnAddedColumnDoesNotCaptureAName(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW cities AS SELECT city AS name FROM sales", "created")
	u.wants("CREATE VIEW rich AS SELECT city FROM sales WHERE EXISTS (SELECT 1 FROM cities WHERE name = city AND net > 50)", "created")
	u.wants("CREATE OR REPLACE VIEW cities AS SELECT city AS name, 0 AS net FROM sales", "changed view cities")
	u.wants("SELECT * FROM rich", "city\nOslo\n1 row")
}

func TestDependentsFollowOrTheChangeIsRefused(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW large AS SELECT city, net FROM sales WHERE net > 5", "created")
	u.wants("CREATE MATERIALIZED VIEW tally AS SELECT SUM(net) AS n FROM large WITH DATA; CREATE MATERIALIZED VIEW twice AS SELECT 2 * n AS n FROM tally", "created")
	u.wants("CREATE INDEX ON tally (n)", "created index")
	u.await("SELECT * FROM twice", "n\n220")
	u.wants("CREATE OR REPLACE VIEW large AS SELECT city, net FROM sales WHERE net > 50", "rebuilt pipeline tally")
	u.wants("SELECT * FROM tally", "n\n100")
	u.await("SELECT * FROM twice", "n\n200")
	u.wants("CREATE OR REPLACE MATERIALIZED VIEW tally AS SELECT SUM(net) AS n FROM large", "is unchanged")

	const narrow = " AS SELECT city FROM sales"
	u.wants("CREATE OR REPLACE VIEW large"+narrow, "would break pipeline tally")
	u.wants("SELECT net FROM large", "100")
	u.wants("CREATE OR REPLACE VIEW large CASCADE"+narrow, "pipeline tally keeps its previous definition")
	u.wants("DROP TABLE sales CASCADE", "dropped materialized view twice\ndropped materialized view tally\ndropped view large\ndropped table sales")
}

func TestAFailedRebuildKeepsThePreviousDefinitions(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW shares AS SELECT city, net AS share FROM sales", "created")
	u.wants("SET 'pipeline.errors' = 'fail'; SET 'restart-strategy.type' = 'none'; CREATE MATERIALIZED VIEW tally AS SELECT SUM(share) AS n FROM shares", "created")
	u.await("SELECT * FROM tally", "n\n110")
	u.wants("CREATE OR REPLACE VIEW shares AS SELECT city, 1 / (net - 10) AS share FROM sales", "the previous definitions remain")
	u.wants("SELECT SUM(share) AS n FROM shares", "n\n110")
	u.publish(`{"city":"Bern","net":1}`)
	u.await("SELECT * FROM tally", "n\n111")
}

func TestAPreparedStatementFailsOnceIfItsResultTypeChanges(t *testing.T) {
	u, address := withSales(t)
	conn := connectWithCache(t, address)
	u.wants("CREATE VIEW price AS SELECT CAST(2 AS BIGINT) AS p", "created")
	var p float64
	read := func() error { return conn.QueryRow(t.Context(), "SELECT p FROM price").Scan(&p) }
	if err := read(); err != nil || p != 2 {
		t.Fatal(p, err)
	}
	u.wants("CREATE OR REPLACE VIEW price AS SELECT CAST(2.5 AS DOUBLE) AS p", "changed")
	if e, ok := errors.AsType[*pgconn.PgError](read()); !ok || e.Code != "0A000" {
		t.Fatalf("got %v and error %v, expected 0A000", p, e)
	}
	if err := read(); err != nil || p != 2.5 {
		t.Fatal(p, err)
	}
}

func TestALiteralOfAViewKeepsItsTimeZone(t *testing.T) {
	_, address := withSales(t)
	conn := connectWithCache(t, address)
	for _, sql := range []string{"set timezone = 'Asia/Tokyo'", "create view since as select timestamptz '2026-01-01 09:00' as t", "set timezone = 'America/Lima'"} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	var same bool
	if err := conn.QueryRow(t.Context(), "select t = timestamptz '2026-01-01 00:00+00' from since").Scan(&same); err != nil || !same {
		t.Fatal(same, err)
	}
}

func TestDependentsKeepFollowingAfterARename(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW v1 AS SELECT net FROM sales; CREATE MATERIALIZED VIEW m AS SELECT SUM(net) AS n FROM v1", "created")
	u.await("SELECT * FROM m", "n\n110")
	u.wants("ALTER VIEW v1 RENAME TO v2", "updated pipeline m")
	u.wants("CREATE OR REPLACE VIEW v2 AS SELECT 10 * net AS net FROM sales", "rebuilt pipeline m")
	u.wants("SELECT * FROM m", "n\n1100")
	u.wants("DROP VIEW v2", "would break pipeline m")

	u.wants("CREATE VIEW shadowed AS WITH later AS (SELECT 1 AS one) SELECT city, one FROM sales, later", "created")
	u.wants("ALTER TABLE sales RENAME TO later", "would break view shadowed (it already uses the new name")
}

func TestAPlainViewCannotCloseACycle(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW v AS SELECT net FROM sales; CREATE MATERIALIZED VIEW m AS SELECT net FROM v; CREATE MATERIALIZED VIEW n AS SELECT net FROM m", "created")
	u.wants("CREATE OR REPLACE VIEW v AS SELECT net + 1 AS net FROM n", "would depend on itself")
	u.wants("SELECT SUM(net) AS n FROM v", "n\n110")
}

// The rebuilt view high subtracts side from the rebuilt view low. The statement of side does not change.
func TestADiamondIsRebuiltWhileRecordsArrive(t *testing.T) {
	for _, c := range []struct{ name, step, side, rebuilt, before, after string }{
		{"side reads a common view", "base", "base", "", "1", "20"},
		{"side reads low", "base", "low", "rebuilt pipeline side", "0", "0"},
		{"side reads low, which reads a topic", "(SELECT SUM(net) AS n FROM sales)", "low", "rebuilt pipeline side", "0", "0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			u, _ := withSales(t)
			u.wants(soldTable+`; CREATE MATERIALIZED VIEW base AS SELECT SUM(net) AS n FROM sales; CREATE VIEW step AS SELECT n + 1 AS n FROM `+c.step+`;
				CREATE MATERIALIZED VIEW low AS SELECT n FROM step; CREATE MATERIALIZED VIEW side AS SELECT n FROM `+c.side+`;
				CREATE VIEW difference AS SELECT low.n - side.n AS n FROM low, side; CREATE MATERIALIZED VIEW high AS SELECT n FROM difference`, "created materialized view high")
			u.await("SELECT * FROM high", "n\n"+c.before+"\n")
			ctx, stop := context.WithCancel(t.Context())
			var traffic sync.WaitGroup
			defer traffic.Wait()
			defer stop()
			traffic.Go(func() {
				for backoff.Sleep(ctx, 10*time.Millisecond) {
					u.publish(`{"net":1}`)
					if got := strings.Split(u.sql("SELECT * FROM high"), "\n"); got[0] == "n" && got[1] != c.before && got[1] != c.after {
						t.Errorf("high has mixed versions: %q", got)
					}
				}
			})
			u.wants("CREATE OR REPLACE VIEW step AS SELECT n + 2 AS n FROM "+c.step+"; CREATE OR REPLACE VIEW difference AS SELECT 10 * (low.n - side.n) AS n FROM low, side",
				"rebuilt pipeline low", c.rebuilt, "rebuilt pipeline high")
			u.wants("SELECT * FROM high", "n\n"+c.after+"\n")
		})
	}
}

// tooWide makes a pipeline wait indefinitely on a server with fewSlots.
const tooWide = "SET 'parallelism.default' = '16';"

func fewSlots(o *server.Options) { o.Slots = 8 }

func TestAnotherStatementCancelsAReplacement(t *testing.T) {
	u, _ := withSales(t, fewSlots)
	const replace = "CREATE OR REPLACE MATERIALIZED VIEW total AS SELECT "
	stuck := func() chan string { // until it is canceled
		done := make(chan string, 1)
		go func() {
			done <- u.sql(tooWide + replace + "MAX(net) AS n FROM sales GROUP BY city")
		}()
		u.await("SHOW PIPELINES", "total-next")
		return done
	}
	u.wants(soldTable+";"+replace+"SUM(net) AS n FROM sales", "created materialized view total")
	u.await("SELECT * FROM total", "n\n110")
	first := stuck()
	u.wants(replace+"SUM(gross) AS n FROM sales", "changed materialized view total")
	u.contains(<-first, "the previous definitions remain")
	u.wants("SELECT * FROM total", "n\n137")
	second := stuck()
	u.wants("DROP MATERIALIZED VIEW total", "dropped materialized view total")
	u.contains(<-second, "the previous definitions remain")
}

func TestARenamedMaterializedViewKeepsItsStateAndReaders(t *testing.T) {
	u, address := withSales(t)
	const query = " AS SELECT city, SUM(net) AS n FROM sales GROUP BY city"
	u.wants(soldTable+"; CREATE MATERIALIZED VIEW totals"+query+`; CREATE INDEX by_n ON totals (n);
		CREATE MATERIALIZED VIEW best AS SELECT MAX(totals.n) AS n FROM totals; CREATE VIEW plain AS SELECT SUM(n) AS n FROM totals`, "created view plain")
	u.await("SELECT * FROM best", "n\n100")
	u.weir("topic", "update", "sold", "--max-age", "100ms") // nothing can be recomputed
	u.await("SELECT COUNT(*) AS n FROM sales", "n\n0")
	u.weir("topic", "update", "sold", "--max-age", "1h")

	u.wants("ALTER MATERIALIZED VIEW totals RENAME TO plain", "already exists")
	u.wants("ALTER MATERIALIZED VIEW totals RENAME TO sums", "renamed materialized view totals to sums\nupdated view plain\nupdated pipeline best")
	u.publish(`{"city":"Oslo","net":5}`)
	u.await("SELECT best.n, plain.n AS total FROM best, plain", "105 115")
	u.wants("SHOW INDEXES", "by_n sums")
	u.contains(u.weir("pipeline", "rollback", "best"), "reads view totals, which no longer exists")
	u.wants("CREATE MATERIALIZED VIEW sums"+query, "is unchanged")
	u.wants("CREATE MATERIALIZED VIEW totals AS SELECT MIN(n) AS n FROM sums", "created materialized view totals")
	if _, err := connectWithCache(t, address).Exec(t.Context(), "alter materialized view public.sums rename to cities"); err != nil {
		t.Fatal(err)
	}
	u.publish(`{"city":"Rome","net":1}`, `{"city":"Oslo","net":1}`)
	u.await("SELECT totals.n, best.n AS most FROM totals, best", "11 106")
}

func TestUnrelatedDeploymentsDoNotStarveAStatement(t *testing.T) {
	u, _ := withSales(t)
	u.weir("topic", "create", "copies")
	u.wants(soldTable, "created")
	client := weirv1connect.NewPipelineServiceClient(http.DefaultClient, u.url)
	ctx, cancel := context.WithCancel(t.Context())
	var deployers sync.WaitGroup
	defer deployers.Wait()
	defer cancel()
	for name := range 4 {
		deployers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				file := fmt.Sprintf("pipeline: p%d\ncheckpoint: {interval: %ds}\nsources: {in: {topic: sold, columns: 'net:int32'}}\nsinks: {out: {topic: copies, input: in}}", name, 1+i%2)
				if _, err := client.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file, Stopped: true, AllowDuplicates: true})); err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range 20 {
		u.wants(fmt.Sprintf("CREATE MATERIALIZED VIEW v%d AS SELECT SUM(net) AS n FROM sales; DROP MATERIALIZED VIEW v%[1]d", i), "dropped")
	}
}

func TestANewObjectDoesNotCaptureTheTopicOfAView(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable+"; CREATE VIEW nets AS SELECT SUM(net) AS n FROM sold; CREATE VIEW other AS SELECT 1 AS net", "created view nets")
	const materialized = "CREATE MATERIALIZED VIEW sold AS SELECT MAX(gross) AS net FROM sales"
	for _, statement := range []string{
		materialized, "CREATE VIEW sold AS SELECT 1 AS net", "ALTER VIEW other RENAME TO sold",
		"CREATE TABLE sold (net INT) WITH ('connector' = 'datagen')",
	} {
		u.wants(statement, "would break view nets (it reads topic sold")
	}
	u.contains(u.apply("p.sql", materialized), "would break view nets (it reads topic sold")
	u.wants("CREATE TABLE sold (net INT) WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json')", "created table sold")
	u.wants("SELECT * FROM nets", "n\n110")
}
