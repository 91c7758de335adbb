package postgres

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), databasetest.Deadline)
	t.Cleanup(cancel)
	return ctx
}

func requireVersion(t *testing.T, major int) {
	t.Helper()
	if version, _ := strconv.Atoi(postgrestest.Shared(t).Rows(t, "SHOW server_version_num")[0]); version/10_000 < major {
		t.Skipf("requires PostgreSQL %d: go tool task test:postgres:versions", major)
	}
}

func TestAGeneratedColumnInTheIdentityDoesNotBlockWriters(t *testing.T) {
	const columns = "CREATE TABLE @ (n bigint PRIMARY KEY, s text, twice bigint GENERATED ALWAYS AS (n * 2) STORED)"
	for name, create := range map[string]string{
		"full":      columns + "; ALTER TABLE @ REPLICA IDENTITY FULL",
		"partition": columns + " PARTITION BY RANGE (n); CREATE TABLE @_all PARTITION OF @ DEFAULT; ALTER TABLE @_all REPLICA IDENTITY NOTHING",
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, create)
			s.replica.Await(s.change("UPDATE @ SET s = 'd' WHERE n = 1; DELETE FROM @ WHERE n = 11", false), `{"n":1,"s":"d"}`)
		})
	}
}

func TestAVirtualColumnInTheIdentityIsRejected(t *testing.T) {
	requireVersion(t, publishesGeneratedFrom)
	s := newScenario(t, "CREATE TABLE @ (n bigint PRIMARY KEY, s text, twice bigint GENERATED ALWAYS AS (n * 2) VIRTUAL); ALTER TABLE @ REPLICA IDENTITY FULL")
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "a virtual column cannot be published")
	s.exec("UPDATE @ SET s = s; ALTER TABLE @ REPLICA IDENTITY DEFAULT")
	s.replica.Await(s.change("DELETE FROM @ WHERE n = 11", false), rowOne)
}

func TestChangesBeforeThePublicationStopTheSource(t *testing.T) {
	s := newScenario(t, plainTable)
	s.exec("SELECT pg_create_logical_replication_slot('slot_@', 'pgoutput');; INSERT INTO @ VALUES (2, 'c')")
	s.cfg.Start = AtSlot
	r, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	if err == nil {
		defer r.Close()
	}
	for ctx := within(t); err == nil; {
		_, err = r.Next(ctx)
	}
	databasetest.Permanent(t, err, "at the position of the replication slot")
}

func TestASlotThatTimedOutIsLost(t *testing.T) {
	requireVersion(t, 18)
	own := postgrestest.New(t, "")
	own.Exec(t, "SELECT pg_create_logical_replication_slot('idle', 'pgoutput')")
	own.Exec(t, "ALTER SYSTEM SET idle_replication_slot_timeout = 1")
	own.Exec(t, "SELECT pg_reload_conf()")
	for ctx := within(t); len(own.Rows(t, "SELECT FROM pg_replication_slots WHERE invalidation_reason IS NULL")) > 0 && ctx.Err() == nil; {
		own.Exec(t, "SELECT pg_sleep(0.2); CHECKPOINT")
	}
	at := server(t)
	at.Port = own.Port
	c, err := at.connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp(c)
	if _, err := at.standing(t.Context(), c, "idle"); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("got %v, want a loss", err)
	}
}

// The test writes the catalog row of PostgreSQL 19's FOR ALL TABLES EXCEPT.
func TestAnExceptedTableIsRejected(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "CREATE PUBLICATION "+table+" FOR TABLE "+table+"; UPDATE pg_publication SET puballtables = true WHERE pubname = '"+table+"'")
	defer s.Exec(t, "DROP PUBLICATION "+table)
	_, err := captureOf(t, CaptureConfig{Table: Name(table), Publication: table}).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "does not contain the table")
}
