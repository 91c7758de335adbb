package postgres

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	someSettings = "SELECT current_setting('transaction_isolation'), current_setting('statement_timeout'), current_setting('lock_timeout'), " +
		"current_setting('synchronous_commit'), current_setting('bytea_output')"
	roleSettings = "[[serializable 5min 5min off escape]]"
	weirSettings = "[[read committed 0 0 local hex]]"
)

// strictRole returns the server as a new user whose defaults are roleSettings.
func strictRole(t *testing.T, name string) Server {
	at := server(t)
	at.User = "strict_" + name
	postgrestest.Shared(t).Exec(t, fmt.Sprintf("CREATE ROLE %s LOGIN SUPERUSER PASSWORD '%s'; ALTER ROLE %[1]s SET default_transaction_isolation = serializable; "+
		"ALTER ROLE %[1]s SET statement_timeout = '5min'; ALTER ROLE %[1]s SET lock_timeout = '5min'; ALTER ROLE %[1]s SET idle_session_timeout = '5min'; "+
		"ALTER ROLE %[1]s SET synchronous_commit = off; ALTER ROLE %[1]s SET bytea_output = escape", at.User, postgrestest.Password))
	return at
}

// asApplication runs a query without Weir's settings, as the next client of a pooled session does.
func asApplication(t *testing.T, c *pgconn.PgConn, sql string) string {
	t.Helper()
	r := c.ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	return fmt.Sprintf("%s", r.Rows)
}

func TestSettingsEndWithTheirTransaction(t *testing.T) {
	at := strictRole(t, "direct")
	c, err := at.connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp(c)
	check := func(want string) error {
		got, err := query(t.Context(), c, someSettings)
		if fmt.Sprintf("%s", got) != want {
			t.Errorf("got the settings %s, want %s", got, want)
		}
		return err
	}
	for name, step := range map[string]func() error{
		"a single statement": func() error { return check(weirSettings) },
		"a transaction": func() error {
			return inTransaction(t.Context(), c, beginWrite, func() error { return check(weirSettings) })
		},
		"a snapshot": func() error {
			return inTransaction(t.Context(), c, beginRead(""), func() error { return check("[[repeatable read 0 0 local hex]]") })
		},
		"a statement after a failed one": func() error {
			if _, err := query(t.Context(), c, "SELECT 1 / 0"); codeOf(err) != "22012" {
				t.Errorf("got error %v, want a division by zero", err)
			}
			return check(weirSettings)
		},
	} {
		if err := step(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := asApplication(t, c, someSettings); got != roleSettings {
			t.Errorf("after %s, the session has the settings %s", name, got)
		}
	}
	// The connection is direct, so it can disable the timeout between transactions.
	if got := asApplication(t, c, "SELECT name FROM pg_settings WHERE source = 'session' AND setting <> reset_val"); got != "[[idle_session_timeout]]" {
		t.Errorf("the session has changed the settings %s", got)
	}
}

func TestNothingLeaksThroughPgBouncer(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, b bytea, seen text DEFAULT current_setting('lock_timeout') || ' ' || current_setting('transaction_isolation')")
	at := strictRole(t, table)
	at.Port = s.Pooler(t, at.User)
	application, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://%s@%s/%s?sslmode=disable", at.User, at.Address(), at.Database))
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp(application)
	columns := schema.MustParse("n:int64,b:binary?")
	for n, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		sink := sinkOf(t, SinkConfig{Server: at, Table: Name(table), Schema: columns, Key: []string{"n"}, Guarantee: guarantee})
		databasetest.Same(t, databasetest.Put(t, sink, 1, databasetest.Made(t, columns, fmt.Sprintf(`{"n":%d,"b":"AP8="}`, n))), nil)
	}
	databasetest.Same(t, s.Rows(t, "SELECT seen FROM "+table), []string{"0 read committed", "0 read committed"})

	scan := databasetest.Follow(t, NewScan(ScanConfig{Server: at, Table: Name(table), Schema: columns, Splits: 1}), nil)
	databasetest.Same(t, scan.Take(2), []string{`+{"n":0,"b":"AP8="}`, `+{"n":1,"b":"AP8="}`})
	_ = scan.Close()

	lookup := NewLookup(ScanConfig{Server: at, Table: Name(table), Schema: columns, Key: []string{"n"}})
	defer lookup.Close()
	for range 2 {
		keys := databasetest.Made(t, schema.MustParse("n:int64"), `{"n":1}`)
		found, _, err := lookup.Find(t.Context(), keys)
		if keys.Release(); err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, databasetest.Lines(found), []string{`{"n":1,"b":"AP8="}`})
		databasetest.Same(t, []string{asApplication(t, application, someSettings), asApplication(t, application, "SHOW idle_session_timeout")}, []string{roleSettings, "[[5min]]"})
		asApplication(t, application, "RESET ALL")
	}
}
