package postgres

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func captureAt(t *testing.T, s *postgrestest.Server, table string) *Capture {
	at := server(t)
	at.Port = s.Port
	source := NewCapture(CaptureConfig{Server: at, Table: Name(table), Schema: databasetest.Schema, Key: []string{"n"}, Start: Initial, Publication: "p"})
	source.Own("pipeline/" + table)
	return source
}

// checkpoint reports the reader's position as committed, lets the reader advance the slot without a delay, and waits for that.
func checkpoint(t *testing.T, s *postgrestest.Server, source *Capture, f *databasetest.Follower) {
	t.Helper()
	if err := source.Inform(t.Context(), map[string]connector.Position{changesSplit: f.Position()}); err != nil {
		t.Fatal(err)
	}
	l := readerOf(f).log
	l.stream.opened = time.Now().Add(-maxReconnectInterval)
	_ = l.stopCheck()
	if _, err := l.aside(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := l.confirm(t.Context(), []byte(strings.Join(s.Rows(t, "SHOW synchronous_standby_names"), ""))); err != nil {
		t.Fatal(err)
	}
	s.Await(t, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_type = 'logical'", l.lsn.String())
}

func TestTheSourceIsNeverASynchronousStandby(t *testing.T) {
	s := postgrestest.New(t, "")
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	source := captureAt(t, s, table)
	f, replica := databasetest.Follow(t, source, nil), databasetest.Replica{}
	s.Exec(t, "INSERT INTO "+table+" VALUES (1, 'a')")
	replica.Await(f, `{"n":1,"s":"a"}`)
	replica.CatchUp(f)
	checkpoint(t, s, source, f)

	// The stream has advanced the slot, and is still open when the setting changes.
	s.Exec(t, "ALTER SYSTEM SET synchronous_standby_names = '*'")
	s.Exec(t, "SELECT pg_reload_conf()")
	s.Await(t, "SHOW synchronous_standby_names", "*")
	const role = "SELECT sync_state, flush_lsn FROM pg_stat_replication"
	s.Await(t, role, "async null")

	// Without a real standby, a commit must keep waiting although a checkpoint contains it.
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if c, err := pgconn.Connect(ctx, s.URL()+"?sslmode=disable&user="+postgrestest.Admin+"&password="+postgrestest.Password); err == nil {
			defer hangUp(c)
			for err == nil { // the first ones can precede the setting's effect
				err = run(ctx, c, "UPDATE "+table+" SET s = 'b'")
			}
		}
	}()
	defer func() {
		cancel()
		<-ended
	}()
	const waiting = "SELECT backend_xid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
	s.Await(t, "SELECT count(*) FROM ("+waiting+") AS w", "1")
	xid := s.Rows(t, waiting)
	s.Exec(t, "SET synchronous_commit = local; INSERT INTO "+table+" VALUES (2, 'c')")
	replica.Await(f, `{"n":1,"s":"b"}`, `{"n":2,"s":"c"}`)
	replica.CatchUp(f)
	checkpoint(t, s, source, f)
	s.Exec(t, "SET synchronous_commit = local; INSERT INTO "+table+" VALUES (3, 'd')")
	databasetest.Same(t, f.Take(1), []string{`+{"n":3,"s":"d"}`})
	s.Await(t, role, "async null")
	databasetest.Same(t, s.Rows(t, waiting), xid)
}

func TestStandbyNamesThatSelectTheSource(t *testing.T) {
	for names, want := range map[string]bool{
		"": false, "walreceiver": false, "FIRST 1 (weir_db_2, weirdo)": false, `"not-weir"`: false,
		"*": true, "ANY 2 (a, *)": true, "weir": true, "a,WEIR": true, `1 ("weir")`: true,
	} {
		if matchesWeir.MatchString(names) != want {
			t.Errorf("%q: got %t", names, !want)
		}
	}
}

func TestTheSourceContinuesAfterAFailover(t *testing.T) {
	bin := os.Getenv("WEIR_POSTGRES17")
	if bin == "" {
		t.Skip("WEIR_POSTGRES17 does not name a directory with the programs of PostgreSQL 17 or later")
	}
	primary := postgrestest.New(t, bin)
	table := primary.Table(t, "n bigint PRIMARY KEY, s text")
	standby := primary.Standby(t)
	standby.Exec(t, "ALTER SYSTEM SET hot_standby_feedback = on")
	standby.Exec(t, "ALTER SYSTEM SET sync_replication_slots = on")
	standby.Exec(t, "SELECT pg_reload_conf()")

	first := databasetest.Follow(t, captureAt(t, primary, table), nil)
	databasetest.Same(t, primary.Rows(t, "SELECT failover FROM pg_replication_slots WHERE slot_type = 'logical'"), []string{"t"})
	databasetest.Replica{}.CatchUp(first)
	// A copy does not inherit the attribute.
	original := readerOf(first).log.slot
	source := captureAt(t, primary, table)
	source.cfg.Slot = ""
	source.Own("successor/" + table)
	f, replica := databasetest.Follow(t, source, first.Position()), databasetest.Replica{}
	_ = first.Close()
	if err := source.cfg.Server.dropSlot(t.Context(), original); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(databasetest.Deadline); len(standby.Rows(t, "SELECT FROM pg_replication_slots WHERE synced AND NOT temporary AND slot_name <> '"+original+"'")) == 0; {
		if time.Now().After(deadline) {
			t.Fatal("the slot is not synchronized")
		}
		primary.Exec(t, "INSERT INTO "+table+" VALUES (1, 'a') ON CONFLICT (n) DO UPDATE SET s = 'a'")
		primary.Exec(t, "SELECT pg_log_standby_snapshot()")
		f.Take(1)
		checkpoint(t, primary, source, f)
		time.Sleep(100 * time.Millisecond)
	}
	position := f.Position()
	if _ = f.Close(); !primary.Shut() {
		t.Fatal("the primary does not shut down")
	}
	standby.Exec(t, "SELECT pg_promote()")
	standby.Exec(t, "INSERT INTO "+table+" VALUES (2, 'b')")
	source.cfg.Server.Port = standby.Port
	replica.Await(databasetest.Follow(t, source, position), `{"n":2,"s":"b"}`)
}
