package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// BenchmarkIndex measures the server's CPU time for the latest 20 of a random customer's 100 orders. The orders of all
// customers are interleaved. WEIR_INDEX_ROWS is the number of orders, a multiple of 100. Caches start cold, so run it with a
// fixed count, such as -benchtime 50000x.
func BenchmarkIndex(b *testing.B) {
	const (
		perCustomer = 100
		index       = "CREATE INDEX latest ON orders (customer, placed DESC)"
	)
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	rows, err := strconv.Atoi(cmp.Or(os.Getenv("WEIR_INDEX_ROWS"), "200000"))
	must(err)
	customers := rows / perCustomer
	orders := fmt.Sprintf("SELECT id, MOD(id, %d) AS customer, id * 1000 AS placed, 'item ' || CAST(id AS VARCHAR(20)) AS item", customers)
	address, err := freeAddress()
	must(err)
	w, err := open(b.Context(), b.TempDir(), "--postgres", address, "--nats-max-bytes", "1GiB")
	must(err)
	defer func() { must(w.close()) }()
	_, err = w.client.Apply(b.Context(), fmt.Sprintf(`SET 'pipeline.name' = 'orders';
		CREATE TABLE ids (id BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '10000000', 'fields.id.kind' = 'sequence', 'fields.id.start' = '0', 'fields.id.end' = '%d');
		CREATE MATERIALIZED VIEW orders AS %s FROM ids; %s`, rows-1, orders, index))
	must(err)
	postgres := postgrestest.Shared(b)
	reference, err := pgconn.Connect(b.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, postgres.Address(), postgrestest.Database))
	must(err)
	for _, sql := range []string{fmt.Sprintf("CREATE TABLE orders AS %s FROM generate_series(0::bigint, %d) id", orders, rows-1), index, "VACUUM ANALYZE orders"} {
		must(reference.Exec(b.Context(), sql).Close())
	}
	weir, err := pgconn.Connect(b.Context(), "postgres://bench@"+address+"/"+Namespace+"?sslmode=disable")
	must(err)
	for state := ""; state != "finished"; time.Sleep(time.Second) { // a large load takes longer than AwaitState waits
		result := weir.ExecParams(b.Context(), "SHOW PIPELINES", nil, nil, nil, nil).Read()
		must(result.Err)
		if state = string(result.Rows[0][1]); state == "failed" {
			b.Fatalf("%s", result.Rows)
		}
	}
	for _, c := range []struct {
		name string
		pid  int
		conn *pgconn.PgConn
	}{{"postgresql", int(reference.PID()), reference}, {"weir", w.process.PID(), weir}} {
		_, err := c.conn.Prepare(b.Context(), "latest", "SELECT id, placed, item FROM orders WHERE customer = $1 ORDER BY placed DESC LIMIT 20", nil)
		must(err)
		b.Run(fmt.Sprintf("rows_%d/%s", rows, c.name), func(b *testing.B) {
			before := cpuTime(b, c.pid)
			for b.Loop() {
				customer := rand.IntN(customers)
				result := c.conn.ExecPrepared(b.Context(), "latest", [][]byte{[]byte(strconv.Itoa(customer))}, nil, nil).Read()
				if result.Err != nil || len(result.Rows) != 20 || string(result.Rows[19][0]) != strconv.Itoa(rows-20*customers+customer) {
					b.Fatalf("customer %d returns %s, %v", customer, result.Rows, result.Err)
				}
			}
			b.ReportMetric(float64((cpuTime(b, c.pid)-before).Microseconds())/float64(b.N), "server-cpu-µs/op")
		})
	}
}
