package e2e

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// cpuTime returns the user and system time of a process.
func cpuTime(b *testing.B, pid int) (total time.Duration) {
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:13] {
		ticks, err := strconv.Atoi(field)
		if err != nil {
			b.Fatal(err)
		}
		total += time.Duration(ticks) * tick
	}
	return total
}

// BenchmarkLookups measures the server's CPU time per lookup of a random key, from one client that waits for each result.
// Caches start cold. Run it with a fixed count, such as -benchtime 50000x.
func BenchmarkLookups(b *testing.B) {
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	address, err := freeAddress()
	must(err)
	w, err := open(b.Context(), b.TempDir(), "--postgres", address, "--nats-max-bytes", "1GiB")
	must(err)
	defer func() { must(w.close()) }()
	postgres := postgrestest.Shared(b)
	reference, err := pgconn.Connect(b.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, postgres.Address(), postgrestest.Database))
	must(err)
	weir, err := pgconn.Connect(b.Context(), "postgres://bench@"+address+"/"+Namespace+"?sslmode=disable")
	must(err)
	send := func(method, path, body string) []byte {
		r, err := http.NewRequestWithContext(b.Context(), method, w.setup.URL()+path, strings.NewReader(body))
		must(err)
		response, err := http.DefaultClient.Do(r)
		must(err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		must(err)
		return text
	}
	for _, rows := range []int{10_000, 1_000_000} {
		table := fmt.Sprint("rows_", rows)
		postgres.Exec(b, fmt.Sprintf("CREATE TABLE %s AS SELECT id::bigint, 'name ' || id AS name, 1::bigint AS n FROM generate_series(1, %d) id; ALTER TABLE %[1]s ADD PRIMARY KEY (id); ANALYZE %[1]s", table, rows))
		_, err := w.client.Apply(b.Context(), fmt.Sprintf(`SET 'pipeline.name' = 'p%[2]d';
			CREATE TABLE ids (id BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '10000000', 'fields.id.kind' = 'sequence', 'fields.id.start' = '1', 'fields.id.end' = '%[2]d');
			CREATE MATERIALIZED VIEW %[1]s AS SELECT id, MAX('name ' || CAST(id AS STRING)) AS name, COUNT(*) AS n FROM ids GROUP BY id;`, table, rows))
		must(err)
		_, err = w.client.AwaitState(b.Context(), fmt.Sprint("p", rows), "finished")
		must(err)
		prepared := func(conn *pgconn.PgConn) func(string) []byte {
			_, err := conn.Prepare(b.Context(), table, "SELECT name, n FROM "+table+" WHERE id = $1", nil)
			must(err)
			return func(id string) []byte {
				result := conn.ExecPrepared(b.Context(), table, [][]byte{[]byte(id)}, nil, nil).Read()
				must(result.Err)
				return result.Rows[0][0]
			}
		}
		for _, c := range []struct {
			name   string
			pid    int
			lookup func(id string) []byte
		}{
			{"postgresql", int(reference.PID()), prepared(reference)},
			{"weir-postgres-port", w.process.PID(), prepared(weir)},
			{"weir-http", w.process.PID(), func(id string) []byte { return send(http.MethodGet, "/v1/views/"+table+"/rows?key="+id, "") }},
			{"weir-http-sql", w.process.PID(), func(id string) []byte {
				return send(http.MethodPost, "/v1/sql", `{"sql":"SELECT name, n FROM `+table+` WHERE id = $1","parameters":[`+id+`]}`)
			}},
		} {
			b.Run(table+"/"+c.name, func(b *testing.B) {
				before := cpuTime(b, c.pid)
				for b.Loop() {
					id := strconv.Itoa(1 + rand.IntN(rows))
					if got := c.lookup(id); !bytes.Contains(got, []byte("name "+id)) {
						b.Fatalf("key %s returns %s", id, got)
					}
				}
				b.ReportMetric(float64((cpuTime(b, c.pid)-before).Microseconds())/float64(b.N), "server-cpu-µs/op")
			})
		}
	}
}
