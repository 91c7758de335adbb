package postgres

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestNoCheckpointLacksARowThatAToastLookupMisses(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, v int, s text")
	s.Exec(t, "ALTER TABLE "+name+" ALTER s SET STORAGE EXTERNAL; INSERT INTO "+name+" VALUES (1, 0, repeat('0', 3000))")
	databasetest.QueriedRows(t, s, name, captureOf(t, CaptureConfig{Table: Name(name), Schema: schema.MustParse("n:int64,v:int64?,s:utf8?")}), "UPDATE @ SET n = 2", "UPDATE @ SET n = 3")
}

// An open transaction simulates a commit that is in the WAL but not yet visible: both hold the lock on their ID.
func TestAToastLookupWaitsUntilItsTransactionIsVisible(t *testing.T) {
	s := postgrestest.Shared(t)
	connect := func() *pgconn.PgConn {
		c, err := pgconn.Connect(t.Context(), s.URL()+"?sslmode=disable&user="+postgrestest.Admin+"&password="+postgrestest.Password)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close(context.Background()) })
		return c
	}
	writer := connect()
	results, err := writer.Exec(t.Context(), "BEGIN; SELECT txid_current() % 4294967296").ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	xid, _ := strconv.ParseUint(string(results[1].Rows[0][0]), 10, 32)
	rows, reader := []uint32{uint32(xid)}, connect()
	returned := make(chan error, 1)
	go func() { returned <- awaitVisibility(t.Context(), reader, rows) }()
	select {
	case err := <-returned:
		t.Fatalf("the wait ended before the transaction did: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	if err := writer.Exec(t.Context(), "COMMIT").Close(); err != nil {
		t.Error(err)
	}
	if err := <-returned; err != nil {
		t.Errorf("after the commit: %v", err)
	}
}
