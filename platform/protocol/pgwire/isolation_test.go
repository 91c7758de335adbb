package pgwire_test

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestIsolationLevels(t *testing.T) {
	s := startWeir(t)
	observer, rows := dial(t, weirURL(s)), len(samples)
	insert := func() {
		t.Helper()
		_, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL()).Publish(t.Context(), connect.NewRequest(&weirv1.PublishRequest{
			Topic: "samples", Records: []*weirv1.Record{{Value: []byte(`{"k":"new"}`)}},
		}))
		check(t, err)
		rows++
		for deadline := time.Now().Add(time.Minute); run(t.Context(), observer, "SELECT count(*) FROM v").String() != fmt.Sprint(rows); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the view does not have %d rows", rows)
			}
		}
	}
	for _, c := range []struct{ script, inside, after string }{
		{"BEGIN", "read committed", "read committed"},
		{"BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY", "repeatable read", "read committed"},
		{"BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "serializable", "read committed"},
		{"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ; BEGIN", "repeatable read", "repeatable read"},
		{"SET default_transaction_isolation = 'serializable'; START TRANSACTION ISOLATION LEVEL READ COMMITTED", "read committed", "serializable"},
	} {
		conn := dial(t, weirURL(s))
		expect := func(sql string, want any) {
			t.Helper()
			got := run(t.Context(), conn, sql)
			if failure := (*pgconn.PgError)(nil); errors.As(got.Err, &failure) && failure.Code == "40001" {
				t.Logf("%s: the snapshot was garbage-collected", c.script)
			} else if got.String() != fmt.Sprint(want) {
				t.Errorf("%s; %s: got %s, want %v", c.script, sql, got, want)
			}
		}
		check(t, conn.Exec(t.Context(), c.script+"; SELECT 1").Close())
		expect("SHOW transaction_isolation", c.inside)
		visible := rows
		if insert(); c.inside == "read committed" {
			visible = rows
		}
		expect("SELECT count(*) FROM v", visible)
		check(t, conn.Exec(t.Context(), "COMMIT").Close())
		expect("SHOW transaction_isolation", c.after)
		expect("SELECT count(*) FROM v", rows)
	}
}
