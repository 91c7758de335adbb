package tables_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestDefinitionsKeepTheDialectOfThePostgresPort(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"City":"Oslo","cents":5}`, `{"City":"Oslo","cents":20}`, `{"City":"Rome","cents":7}`)
	conn, err := pgx.Connect(t.Context(), "postgres://ann@"+s.PostgresAddress()+"/?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	extended := false
	run := func(sql, want string) {
		t.Helper()
		var tag pgconn.CommandTag
		if extended = !extended; extended {
			tag, err = conn.PgConn().ExecParams(t.Context(), sql, nil, nil, nil, nil).Close()
		} else {
			tag, err = conn.Exec(t.Context(), sql)
		}
		got := tag.String()
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			got = fmt.Sprintf("%s at %d: %s", e.Code, e.Position, e.Message)
		}
		u.contains(got, want)
	}
	run(`create table public.sales ("City" varchar, cents int4, value float) with ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json')`, "CREATE TABLE")
	u.wants("DESCRIBE sales", "City STRING\ncents INT\nvalue DOUBLE")

	// In Flink's dialect, CONCAT returns NULL for a NULL argument, and the cast truncates.
	const query = ` as select "City", count(*), concat('$$', max(value)) as Tag, (sum(cents) * 0.1)::int as n from sales where "City" ilike 'o%' group by 1 -- end`
	run("create materialized view stored"+query, "CREATE MATERIALIZED VIEW")
	run("create view plain"+query, "CREATE VIEW")
	u.wants("CREATE MATERIALIZED VIEW of_plain AS SELECT * FROM plain", "created")
	for _, view := range []string{"stored", "plain", "of_plain"} {
		u.await("SELECT * FROM "+view, "City count tag n\nOslo 2 $$ 3\n")
	}
	u.wants("DESCRIBE stored", "City STRING key")
	run(`create table nowhere (n int) with ('connector' = 'blackhole')`, "CREATE TABLE")
	run(`insert into nowhere select n::int from "stored"`, "INSERT 0 0")
	run("show pipelines", "SELECT 3")
	run(`create materialized view recent as select count(*) as n from sales, (values (timestamptz '2000-01-01'), (timestamptz '2300-01-01')) t(ts)
		where ts > now() - interval '1 hour' and ts >= date_trunc('day', now()) + interval '1 day' and ts::date > current_date - 7`, "CREATE MATERIALIZED VIEW")
	u.await("SELECT * FROM recent", "n\n3\n")
	run("create materialized view v as select nope from sales", "42601 at 38")
	run("create view v as select current_user", "cannot depend on the session")
	run("insert into nowhere values (1)", "25006")
	run("begin", "BEGIN")
	run("drop view plain", "25006")
	run("rollback", "ROLLBACK")
	run("drop materialized view stored", "2BP01")
	run("drop materialized view stored cascade", "DROP MATERIALIZED VIEW")

	r, err := http.Post(u.url+"/v1/sql", "application/json", strings.NewReader(`{"sql":"DROP VIEW plain CASCADE"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	u.contains(string(body), `"rows":[["dropped materialized view of_plain"],["dropped view plain"]]`)
	u.contains(u.weir("audit"), "created materialized view stored")
	u.contains(u.weir("audit"), "dropped view plain")
}

func TestDefinitionsRequireTheDeployRole(t *testing.T) {
	for _, role := range []catalog.Role{catalog.RoleRead, catalog.RoleApp} {
		_, err := new(definitions.Service).Define(auth.With(t.Context(), auth.Principal{Role: role}), &weirv1.DefineTablesRequest{Sql: "DROP VIEW v"})
		if !errors.Is(err, auth.ErrDenied) {
			t.Errorf("role %s: %v", role, err)
		}
	}
}
