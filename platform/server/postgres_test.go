package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/auth/tlstest"
)

// pg connects a client to a server that has views of a thousand sales.
func pg(ctx context.Context, t *testing.T) (s *process, conn *pgx.Conn) {
	t.Helper()
	s, err := launch(ctx, Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Postgres: ":0", LogBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	topics, model := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()), &sold{count: map[string]int{}, cents: map[string]int{}}
	if _, err := topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "sales", Partitions: 1})); err != nil {
		t.Fatal(err)
	}
	if _, err := topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "sales", Records: model.more(1000)})); err != nil {
		t.Fatal(err)
	}
	if _, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: viewsOf(t, "sales", 1)})); err != nil {
		t.Fatal(err)
	}
	until(ctx, t, s.URL(), "SELECT * FROM revenue", model.revenue())
	conn, err = pgx.Connect(ctx, "postgres://ann@"+s.PostgresAddress()+"/?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may have closed it
	return s, conn
}

func TestPostgresClientsReadViews(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s, conn := pg(ctx, t)
	// The modes use the simple protocol, or the extended protocol with text or binary values.
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeDescribeExec, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		var city string
		var total float64
		var n int64
		if err := conn.QueryRow(ctx, `SELECT "city", total, n FROM "public"."revenue" WHERE city = $1 AND n > $2 LIMIT $3`, mode, "Oslo", 3, 5).Scan(&city, &total, &n); err != nil || city != "Oslo" || total != 11765.00 || n != 250 {
			t.Errorf("%v: %s %v %d, %v", mode, city, total, n, err)
		}
		at := time.Date(2026, 12, 23, 10, 30, 0, 123456000, time.UTC)
		var got struct {
			truth      bool
			small      int16
			number     int32
			large      int64
			half, real float64
			exact      string
			day, clock time.Time
			bytes      []byte
			none       *string
		}
		err := conn.QueryRow(ctx, `SELECT true, (-7)::smallint, 70000::int, (-9000000000)::bigint, 0.5::real, 1.25::float8, (-12345.6789)::numeric(20, 4)::text, '2026-12-23'::date, $1::timestamptz, $2::bytea, NULL::text`, mode, at, []byte{0, 1, 127}).
			Scan(&got.truth, &got.small, &got.number, &got.large, &got.half, &got.real, &got.exact, &got.day, &got.clock, &got.bytes, &got.none)
		got.clock = got.clock.UTC()
		want := got
		want.truth, want.small, want.number, want.large, want.half, want.real, want.exact = true, -7, 70000, -9000000000, 0.5, 1.25, "-12345.6789"
		want.day, want.clock, want.bytes, want.none = time.Date(2026, 12, 23, 0, 0, 0, 0, time.UTC), at, []byte{0, 1, 127}, nil
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%v: got %+v, want %+v, %v", mode, got, want, err)
		}
	}
	for sql, want := range map[string]string{
		"SELECT nothing FROM revenue":          "42703 at 8",
		"SELECT ä, * FROM nowhere":             "42P01 at 18",
		"SELECT 'a":                            "42601 at 8",
		"INSERT INTO sales VALUES (1)":         "25006 at 0",
		"LOCK sales":                           "0A000 at 0",
		"SET TimeZone = 'Nowhere'":             "22023 at 0",
		"SELECT 1 FROM revenue WHERE n = $1::": "42601",
	} {
		_, err := conn.Exec(ctx, sql)
		var refused *pgconn.PgError
		if !errors.As(err, &refused) || !strings.HasPrefix(fmt.Sprintf("%s at %d", refused.Code, refused.Position), want) {
			t.Errorf("%s: %v, want %s", sql, err, want)
		}
	}
	// Persistent tables and views are available too.
	define := func(sql string) {
		t.Helper()
		if _, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, s.URL()).DefineTables(ctx, connect.NewRequest(&weirv1.DefineTablesRequest{Sql: sql})); err != nil {
			t.Fatal(err)
		}
	}
	define("CREATE TABLE sold (city STRING) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json'); CREATE VIEW towns AS SELECT DISTINCT city AS town FROM sold")
	for sql, want := range map[string]string{
		`SELECT COUNT(*)::text FROM "public"."towns"`:                                   "4",
		`SELECT column_name FROM information_schema.columns WHERE table_name = 'towns'`: "town",
	} {
		var got string
		if err := conn.QueryRow(ctx, sql).Scan(&got); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", sql, got, err, want)
		}
	}
	define("DROP VIEW towns; DROP TABLE sold")
	transaction, err := conn.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	if err := transaction.QueryRow(ctx, "SELECT COUNT(*) FROM large").Scan(&rows); err != nil || rows == 0 {
		t.Errorf("within a transaction: %d rows, %v", rows, err)
	}
	if err := transaction.Rollback(ctx); err != nil {
		t.Error(err)
	}
	psql(ctx, t, s)
}

// psql runs queries through psql, if it is installed.
func psql(ctx context.Context, t *testing.T, s *process) {
	t.Helper()
	program, err := exec.LookPath("psql")
	if err != nil {
		t.Log("psql is not installed")
		return
	}
	host, port, _ := strings.Cut(s.PostgresAddress(), ":")
	for _, c := range []struct{ ask, want string }{
		{`SELECT "city", total::text FROM revenue WHERE city = 'Oslo'`, "Oslo|11765.00"},
		{`\dt`, "public|sales|table|ann"},
		{`\d revenue`, "city|text||not null|\ntotal|numeric|||\nn|bigint|||"},
	} {
		out, err := exec.CommandContext(ctx, program, "-h", host, "-p", port, "-U", "ann", "-XqtA", "-c", c.ask).Output()
		if got := strings.TrimSpace(string(out)); err != nil || got != c.want {
			t.Errorf("%s\ngives %s\nwant  %s, %v", c.ask, got, c.want, err)
		}
	}
}

func TestAPostgresClientCanCancelAQuery(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, conn := pg(ctx, t)
	// A request can arrive before the query, while it is planned, while its job starts, or while it runs.
	for delay := 50 * time.Microsecond; delay < 100*time.Millisecond; delay += delay / 5 {
		ended := make(chan error, 1)
		go func() {
			_, err := conn.Exec(ctx, "SELECT COUNT(*) FROM sales a, sales b, sales c, sales d")
			ended <- err
		}()
		var err error
		for running := true; running; {
			select {
			case err = <-ended:
				running = false
			case <-time.After(delay):
				if err := conn.PgConn().CancelRequest(ctx); err != nil {
					t.Fatal(err)
				}
			}
		}
		if refused, ok := errors.AsType[*pgconn.PgError](err); !ok || refused.Code != "57014" {
			t.Errorf("a query that is canceled after %s ends with %v", delay, err)
		}
	}
	n := 0
	if err := conn.QueryRow(ctx, "SELECT n FROM overall").Scan(&n); err != nil || n != 1000 {
		t.Errorf("the connection then returns %d, %v", n, err)
	}
}

// Tokens are sent as passwords, and require TLS.
func TestPostgresClientsAuthenticateWithTokens(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	cert, key := tlstest.NewAuthority(t, "ours").Pair(time.Now().Add(time.Hour))
	s, err := launch(ctx, Options{DataDir: dir, Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", Auth: auth.ModeOn, TLS: tlsfiles.Files{Cert: cert, Key: key}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	b, err := os.ReadFile(filepath.Join(dir, firstTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSpace(string(b))
	for _, c := range []struct{ password, options, want string }{
		{token, "/?sslmode=require", ""},
		{token, "/default?sslmode=require", ""},
		{token, "/other?sslmode=require", "3D000"},
		{token, "/?sslmode=disable", "28000"},
		{auth.NewToken().Reveal(), "/?sslmode=require", "28P01"},
		{"guessed", "/?sslmode=require", "28P01"},
	} {
		conn, err := pgx.Connect(ctx, "postgres://ann:"+c.password+"@"+s.PostgresAddress()+c.options)
		var refused *pgconn.PgError
		if errors.As(err, &refused) != (c.want != "") || refused != nil && refused.Code != c.want {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
		if conn == nil {
			continue
		}
		one := 0
		if err := conn.QueryRow(ctx, "SELECT 1").Scan(&one); err != nil || one != 1 {
			t.Errorf("%s: %d, %v", c.options, one, err)
		}
		if err := conn.Close(ctx); err != nil {
			t.Error(err)
		}
	}
}
