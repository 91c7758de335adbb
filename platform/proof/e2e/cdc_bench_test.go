package e2e

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

var cdcRows = flag.Int("cdc-rows", 1_000_000, "number of rows in BenchmarkCDC")

// Both engines run this query on this table.
const (
	cdcTable = "CREATE TABLE orders (id BIGINT, customer INT, amount BIGINT, note STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres-cdc', " +
		"'hostname' = '127.0.0.1', 'port' = '%d', 'database-name' = '%s', 'username' = '%s', 'password' = '%s', 'schema-name' = 'public', 'table-name' = '%s', " +
		"'decoding.plugin.name' = 'pgoutput'%s)"
	cdcQuery = "SELECT COUNT(*) AS n, SUM(amount + CHAR_LENGTH(note) + customer) AS total FROM orders"
	noteSize = 64
)

// capture is an engine that maintains cdcQuery.
type capture struct {
	pid     int
	results chan cdcResult // closed if the engine fails
}

type cdcResult struct {
	rows, total int
	at          time.Time
}

func newCapture(pid int) *capture { return &capture{pid: pid, results: make(chan cdcResult, 1<<20)} }

// report passes on a row that has the given format.
func (c *capture) report(format, row string) {
	r := cdcResult{at: time.Now()}
	if _, err := fmt.Sscanf(row, format, &r.rows, &r.total); err == nil {
		c.results <- r
	}
}

// await waits for the result of a table whose amounts have the given sum, and returns the engine's CPU time so far.
func (c *capture) await(b *testing.B, rows, amounts int) time.Duration {
	for r := range c.results {
		if r.rows == rows && r.total == amounts+rows*noteSize {
			return cpuTime(b, c.pid)
		}
	}
	b.Fatal("the engine stopped before it produced the result")
	return 0
}

func cdcDefinition(db *postgrestest.Server, table, password, options string) string {
	return fmt.Sprintf(cdcTable, db.Port, postgrestest.Database, postgrestest.Admin, password, table, options)
}

func captureWithWeir(b *testing.B, db *postgrestest.Server, table string) *capture {
	return subscribeToTotals(b, benchWorld(b), "SET 'pipeline.name' = 'cdc';"+cdcDefinition(db, table, "${secret:shop}", "")+"; CREATE MATERIALIZED VIEW totals AS "+cdcQuery)
}

func subscribeToTotals(b *testing.B, w *world, script string) *capture {
	if _, err := w.setup.Weir(b.Context(), strings.NewReader(postgrestest.Password), "secret", "set", "shop"); err != nil {
		b.Fatal(err)
	}
	if _, err := w.client.Apply(b.Context(), script); err != nil {
		b.Fatal(err)
	}
	stream, err := w.client.Queries.SubscribeView(b.Context(), connect.NewRequest(&weirv1.SubscribeViewRequest{Namespace: Namespace, View: "totals"}))
	if err != nil {
		b.Fatal(err)
	}
	c := newCapture(w.process.PID())
	go func() {
		defer close(c.results)
		for stream.Receive() {
			for i, row := range stream.Msg().GetRows() {
				if stream.Msg().GetKinds()[i]%2 == 0 { // not a retraction
					c.report(`{"n":%d,"total":%d}`, row)
				}
			}
		}
	}()
	return c
}

func captureWithFlink(b *testing.B, db *postgrestest.Server, table string) *capture {
	dir := filepath.Join("..", "bench", "flinkcdc")
	if _, err := os.Stat(filepath.Join(dir, "lib")); err != nil {
		b.Skip("Flink CDC is not installed; run go tool task bench:cdc")
	}
	java := exec.CommandContext(b.Context(), "java", "-Xmx4g", "-XX:+UseParallelGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "--add-opens=java.base/java.util=ALL-UNNAMED",
		"-cp", filepath.Join(dir, "target", "classes")+":"+filepath.Join(dir, "lib", "*"), "cdc.Main",
		cdcDefinition(db, table, postgrestest.Password, ", 'slot.name' = 'flink_"+table+"'"), cdcQuery, b.TempDir())
	java.Stderr = os.Stderr
	out, err := java.StdoutPipe()
	if err == nil {
		err = java.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = java.Wait() })
	c := newCapture(java.Process.Pid)
	go func() {
		defer close(c.results)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			c.report("%d,%d", lines.Text())
		}
	}()
	return c
}

// cdcOrders creates a table whose amounts are 0.
func cdcOrders(b *testing.B, db *postgrestest.Server, rows int) string {
	table := db.Table(b, "id bigint PRIMARY KEY, customer int, amount bigint, note text")
	db.Exec(b, fmt.Sprintf("ALTER TABLE %[1]s REPLICA IDENTITY FULL; INSERT INTO %[1]s SELECT id, 0, 0, md5(id::text) || md5('x' || id) FROM generate_series(1, %d) id; ANALYZE %[1]s", table, rows))
	return table
}

// BenchmarkCDC measures the rows per CPU second of a snapshot and of later updates, in Weir and in Flink CDC. The CPU time
// of a start with a small table is subtracted from the snapshot's. Run it with -benchtime 1x.
func BenchmarkCDC(b *testing.B) {
	const transactionRows = 1000
	db, rows := postgrestest.Shared(b), *cdcRows
	for _, engine := range []struct {
		name  string
		start func(*testing.B, *postgrestest.Server, string) *capture
	}{{"weir", captureWithWeir}, {"flink", captureWithFlink}} {
		var startup time.Duration
		b.Run(engine.name+"/startup", func(b *testing.B) {
			startup = engine.start(b, db, cdcOrders(b, db, 1)).await(b, 1, 0)
			b.ReportMetric(startup.Seconds(), "cpu-s")
		})
		b.Run(engine.name+"/throughput", func(b *testing.B) {
			table := cdcOrders(b, db, rows)
			c := engine.start(b, db, table)
			used := c.await(b, rows, 0)
			b.ReportMetric(float64(rows)/(used-startup).Seconds(), "snapshot-rows/cpu-s")
			for round := 1; round <= 2; round++ { // the first is a warm-up
				for from := 1; from <= rows; from += transactionRows {
					db.Exec(b, fmt.Sprintf("UPDATE %s SET amount = amount + 1 WHERE id >= %d AND id < %d", table, from, from+transactionRows))
				}
				before := used
				used = c.await(b, rows, round*rows)
				b.ReportMetric(float64(rows)/(used-before).Seconds(), "updates/cpu-s")
			}
		})
	}
}

// BenchmarkCDCLatency measures the time from a commit in PostgreSQL until a subscriber of a view receives it, at 1,000
// transactions per second. Run it with a fixed count, such as -benchtime 20000x.
func BenchmarkCDCLatency(b *testing.B) {
	const rows, interval = 10_000, time.Millisecond
	db := postgrestest.Shared(b)
	table := cdcOrders(b, db, rows)
	c := captureWithWeir(b, db, table)
	c.await(b, rows, 0)
	conn, err := pgconn.Connect(b.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, db.Address(), postgrestest.Database))
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close(b.Context())
	var sent []time.Time
	start := time.Now()
	for b.Loop() {
		time.Sleep(time.Until(start.Add(time.Duration(len(sent)) * interval)))
		sent = append(sent, time.Now())
		if err := conn.Exec(b.Context(), fmt.Sprintf("UPDATE %s SET amount = amount + 1 WHERE id = %d", table, 1+len(sent)%rows)).Close(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(len(sent))/time.Since(start).Seconds(), "transactions/s")
	c.reportLatencies(b, sent, rows*noteSize)
}

// reportLatencies matches commits, each of which adds 1 to the total, with the results.
func (c *capture) reportLatencies(b *testing.B, sent []time.Time, initial int) {
	var latencies []time.Duration
	for len(latencies) < len(sent) {
		r, ok := <-c.results
		if !ok {
			b.Fatal("the subscription ended")
		}
		for len(latencies) < r.total-initial {
			latencies = append(latencies, r.at.Sub(sent[len(latencies)]))
		}
	}
	slices.Sort(latencies)
	b.ReportMetric(latencies[len(latencies)/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(latencies[len(latencies)*99/100].Seconds()*1000, "p99-ms")
}
