package pgwire_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/server"
)

func TestMain(m *testing.M) {
	code := m.Run()
	postgrestest.Stop()
	os.Exit(code)
}

// samples are the rows of the table v in both databases.
var samples = []string{
	`{"k":"a","g":"x","n":1,"b":9007199254740993,"d":1.55,"f":2.5,"r":0.1,"ok":true,"s":"Hello wörld_1%","day":"2026-12-25","ts":"2026-03-29 02:30:00.125","at":"2026-12-25T10:00:00Z"}`,
	`{"k":"b","g":"x","n":2,"b":-7,"d":-2.50,"f":-0.5,"r":1.5,"ok":false,"s":"","day":"2024-02-29","ts":"2024-01-31 23:59:59.999","at":"2026-03-28T11:30:15.5Z"}`,
	`{"k":"c","g":"y","n":2000000000,"b":9223372036854775807,"d":99999999.99,"f":1e20,"r":16777216,"ok":true,"s":" a\\b😀 ","day":"2023-01-01","ts":"1969-12-31 23:59:59.5","at":"2026-10-25T00:30:00Z"}`,
	`{"k":"d","g":"y","n":2000000000,"b":9223372036854775807,"d":0.00,"f":0.00001,"r":-3,"ok":true,"s":"42","day":"2026-12-20","ts":"2026-10-25 02:30:00","at":"2026-10-25T01:30:00Z"}`,
	`{"k":"e"}`,
	`{"k":"f","g":"x","n":-7,"b":0,"d":10.00,"f":3.5,"r":2.5,"ok":false,"s":"banana","day":"2000-01-01","ts":"2000-01-01 00:00:00","at":"2026-12-20T23:30:00Z"}`,
}

const (
	weirColumns     = "k STRING, g STRING, n INT, b BIGINT, d DECIMAL(10, 2), f DOUBLE, r FLOAT, ok BOOLEAN, s STRING, `day` DATE, ts TIMESTAMP(3), `at` TIMESTAMP_LTZ(3)"
	postgresColumns = `k text, g text, n int, b bigint, d numeric(10, 2), f float8, r real, ok boolean, s text, "day" date, ts timestamp(3), "at" timestamptz(3)`
)

// startWeir starts a server that has the samples in the materialized view v, and a persistent
// view flink that must keep Flink's semantics.
func startWeir(t *testing.T) server.Server {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	s, err := server.Start(ctx, server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30})
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	_, err = topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "samples", Partitions: 1}))
	check(t, err)
	publish := &weirv1.PublishRequest{Topic: "samples"}
	for _, row := range samples {
		publish.Records = append(publish.Records, &weirv1.Record{Value: []byte(row)})
	}
	_, err = topics.Publish(ctx, connect.NewRequest(publish))
	check(t, err)
	_, err = weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: "SET 'pipeline.name' = 'p'; CREATE TABLE t (" + weirColumns + ") WITH ('connector' = 'topic', 'topic' = 'samples', 'format' = 'json'); CREATE MATERIALIZED VIEW v AS SELECT * FROM t;"}))
	check(t, err)
	define(t, s, "CREATE VIEW flink AS SELECT AVG(n) AS mean FROM (VALUES (1), (2)) AS t (n)")
	for conn := dial(t, weirURL(s)); ; time.Sleep(50 * time.Millisecond) {
		if got := run(ctx, conn, "SELECT count(*) FROM v"); got.String() == fmt.Sprint(len(samples)) {
			return s
		} else if ctx.Err() != nil {
			t.Fatalf("the view has %s rows, want %d", got, len(samples))
		}
	}
}

func define(t *testing.T, s server.Server, sql string) {
	t.Helper()
	_, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()).DefineTables(t.Context(), connect.NewRequest(&weirv1.DefineTablesRequest{Sql: sql}))
	check(t, err)
}

func weirURL(s server.Server) string {
	return "postgres://ann@" + s.PostgresAddress() + "/default?sslmode=disable"
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func dial(t *testing.T, url string) *pgconn.PgConn {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), url)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may have closed it
	return conn
}

type result struct{ *pgconn.Result }

// run sends a query by the extended protocol, with parameters of unspecified types.
func run(ctx context.Context, conn *pgconn.PgConn, sql string, parameters ...string) result {
	var values [][]byte
	for _, p := range parameters {
		values = append(values, []byte(p))
	}
	return result{conn.ExecParams(ctx, sql, values, nil, nil, nil).Read()}
}

// String separates values with | and rows with a semicolon.
func (r result) String() string {
	if r.Err != nil {
		return r.Err.Error()
	}
	var rows []string
	for _, row := range r.Rows {
		values := make([]string, len(row))
		for i, v := range row {
			if values[i] = string(v); v == nil {
				values[i] = "NULL"
			}
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return strings.Join(rows, "; ")
}
