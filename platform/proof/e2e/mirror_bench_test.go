package e2e

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

var mirrorRows = flag.Int("mirror-rows", 10_000_000, "the rows that BenchmarkMirror copies")

// startMirror mirrors the schema public, and returns a function that runs commands of the CLI.
func startMirror(b *testing.B, w *world, from, to string) (weir func(args ...string)) {
	weir = func(args ...string) {
		if _, err := w.setup.Weir(b.Context(), strings.NewReader(postgrestest.Password), args...); err != nil {
			b.Fatal(err)
		}
	}
	weir("secret", "set", "shop")
	catalog := "'type' = 'postgres', 'url' = 'postgres://%s/" + postgrestest.Database + "', 'username' = '" + postgrestest.Admin + "', 'password' = '${secret:shop}'"
	if _, err := w.client.Apply(b.Context(), fmt.Sprintf(mirrorSQL, fmt.Sprintf(catalog, from), fmt.Sprintf(catalog, to), "public", "public")); err != nil {
		b.Fatal(err)
	}
	return weir
}

func benchWorld(b *testing.B, args ...string) *world {
	w, err := open(b.Context(), b.TempDir(), args...)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = w.close() })
	return w
}

// session runs statements on one connection, and returns the first value of their last result, if there is one.
func session(b *testing.B, db *postgrestest.Server) func(format string, args ...any) string {
	conn, err := pgconn.Connect(b.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, db.Address(), postgrestest.Database))
	if err != nil {
		b.Fatal(err)
	}
	return func(format string, args ...any) string {
		results, err := conn.Exec(b.Context(), fmt.Sprintf(format, args...)).ReadAll()
		if err != nil {
			b.Fatal(err)
		}
		if rows := results[len(results)-1].Rows; len(rows) > 0 {
			return string(rows[0][0])
		}
		return ""
	}
}

func secondsUntil(start func(), every time.Duration, done func() bool) float64 {
	since := time.Now()
	for start(); !done(); {
		time.Sleep(every)
	}
	return time.Since(since).Seconds()
}

// BenchmarkMirror measures how long Weir and logical replication take to copy a table, and to catch up with updates of 10% of its
// rows in transactions of 100. Run it with -benchtime 1x.
func BenchmarkMirror(b *testing.B) {
	const table = "CREATE TABLE orders (id bigint PRIMARY KEY, customer int, amount numeric(12, 2), placed timestamptz, note text)"
	from, native, mirrored, w, rows := postgrestest.New(b, ""), postgrestest.New(b, ""), postgrestest.New(b, ""), benchWorld(b), *mirrorRows
	source, subscriber, destination := session(b, from), session(b, native), session(b, mirrored)
	source(table+"; INSERT INTO orders SELECT id, 0, id / 100.0, now() - id * interval '1 s', md5(id::text) FROM generate_series(1, %d) id; CREATE PUBLICATION native FOR TABLE orders", rows)
	source("VACUUM ANALYZE")
	subscriber(table)
	measure := func(metric string, in func(string, ...any) string, want string, start func()) {
		source("CHECKPOINT")
		b.ReportMetric(secondsUntil(start, 20*time.Millisecond, func() bool {
			return in("SELECT to_regclass('orders')") != "" && in("SELECT customer FROM orders WHERE id = %d", rows) == want
		}), metric)
	}
	var weir func(...string)
	measure("native-copy-s", subscriber, "0", func() {
		subscriber("CREATE SUBSCRIPTION native CONNECTION 'postgres://%s:%s@%s/%s' PUBLICATION native", postgrestest.Admin, postgrestest.Password, from.Address(), postgrestest.Database)
	})
	measure("weir-copy-s", destination, "0", func() { weir = startMirror(b, w, from.Address(), mirrored.Address()) })
	subscriber("ALTER SUBSCRIPTION native DISABLE")
	weir("pipeline", "stop", "mirror")
	source("DO 'BEGIN FOR i IN 0..%d LOOP UPDATE orders SET customer = 1 WHERE id BETWEEN i * 1000 + 1 AND i * 1000 + 1000 AND MOD(id, 10) = 0; COMMIT; END LOOP; END'", rows/1000-1)
	measure("native-catch-up-s", subscriber, "1", func() { subscriber("ALTER SUBSCRIPTION native ENABLE") })
	measure("weir-catch-up-s", destination, "1", func() { weir("pipeline", "resume", "mirror") })
	if digest := "SELECT sum(hashtext(o::text)) FROM orders o"; source(digest) != destination(digest) {
		b.Error("the mirror differs from its source")
	}
}

// BenchmarkMirrorOfManyTables mirrors 1,000 tables from a server that is 40 ms away, and then commits to one after the other. Run it
// with a fixed count, such as -benchtime 200x.
func BenchmarkMirrorOfManyTables(b *testing.B) {
	const tables = 1000
	from, to, w := postgrestest.New(b, ""), postgrestest.New(b, ""), benchWorld(b, "--memory-limit", "1GiB")
	source, destination := session(b, from), session(b, to)
	for i := range tables {
		source("CREATE TABLE t%d (id int PRIMARY KEY, v int, amount numeric, placed timestamptz, note text); INSERT INTO t%[1]d SELECT i, 0, i, now(), md5(i::text) FROM generate_series(1, 100) i", i)
	}
	source("ANALYZE")
	copied := secondsUntil(func() { startMirror(b, w, newDBProxy(b, from.Address(), 40*time.Millisecond).address, to.Address()) }, 200*time.Millisecond, func() bool {
		s, err := w.client.Status(b.Context(), "mirror")
		if err != nil || s.GetPipeline().GetError() != "" {
			b.Fatal(err, s.GetPipeline().GetError())
		}
		return tablePhases(s)["streaming"] == tables
	})
	var seconds []float64
	for n := 1; b.Loop(); n++ {
		seconds = append(seconds, secondsUntil(func() { source("UPDATE t%d SET v = %d WHERE id = 1", n%tables, n) }, 2*time.Millisecond, func() bool {
			return destination("SELECT v = %d FROM t%d WHERE id = 1", n, n%tables) == "t"
		}))
	}
	slices.Sort(seconds)
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", w.process.PID()))
	var peakKiB, slots float64
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(source("SELECT count(*) FROM pg_replication_slots")+peak, &slots, &peakKiB)
	for unit, value := range map[string]float64{"copy-s": copied, "peak-MiB": peakKiB / 1024, "slots": slots, "p50-ms": 1000 * seconds[len(seconds)/2], "p99-ms": 1000 * seconds[len(seconds)*99/100]} {
		b.ReportMetric(value, unit)
	}
}

// BenchmarkDistantView measures the time from a commit to one of 16 tables, 40 ms away, until a subscriber of a view receives it.
// It commits 50 times per second, starting when the snapshot appears. Run it with a fixed count, such as -benchtime 1000x.
func BenchmarkDistantView(b *testing.B) {
	const tables, rows = 16, 20_000
	db, w := postgrestest.New(b, ""), benchWorld(b)
	source := session(b, db)
	var selects []string
	for i := range tables {
		source("CREATE TABLE t%d (id int PRIMARY KEY, v int); INSERT INTO t%[1]d SELECT generate_series(1, %d), 0", i, rows)
		selects = append(selects, fmt.Sprint("SELECT v FROM shop.public.t", i))
	}
	c := subscribeToTotals(b, w, fmt.Sprintf("SET 'pipeline.name' = 'cdc'; CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = 'postgres://%s/%s', 'username' = '%s', 'password' = '${secret:shop}'); "+
		"CREATE MATERIALIZED VIEW totals AS SELECT COUNT(*) AS n, COALESCE(SUM(v), 0) AS total FROM (%s)",
		newDBProxy(b, db.Address(), 40*time.Millisecond).address, postgrestest.Database, postgrestest.Admin, strings.Join(selects, " UNION ALL ")))
	for r := range c.results {
		if r.rows == tables*rows {
			break
		}
	}
	var sent []time.Time
	for ; b.Loop(); time.Sleep(20 * time.Millisecond) {
		sent = append(sent, time.Now())
		source("UPDATE t%d SET v = v + 1 WHERE id = 1", len(sent)%tables)
	}
	c.reportLatencies(b, sent, 0)
}
