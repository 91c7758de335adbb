package postgres

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func resyncing(cfg *CaptureConfig) { cfg.OnDataLost = connector.ResyncOnLoss }

func readUntilEqual(t *testing.T, r *databasetest.LogReplica, index int, table string) {
	t.Helper()
	for want := postgrestest.Shared(t).Rows(t, "SELECT n, v FROM "+table); r.InTransaction || !r.Equals(index, want); {
		r.Read()
	}
}

func TestThePolicyResyncDeletesTheRowsOfADroppedPartitionOrALostSlot(t *testing.T) {
	s, at := postgrestest.Shared(t), server(t)
	table := s.Table(t, "") + "_parts"
	s.Exec(t, strings.ReplaceAll("CREATE TABLE @ ("+balances+") PARTITION BY RANGE (n); CREATE TABLE @_low PARTITION OF @ FOR VALUES FROM (0) TO (10); "+
		"CREATE TABLE @_high PARTITION OF @ DEFAULT; INSERT INTO @ SELECT generate_series(1, 3000), 0", "@", table))
	r := databasetest.NewLogReplica(t, sharedSlot(t, databasetest.Balances, resyncing)(table))
	readUntilEqual(t, r, 0, table)
	r.Checkpoint()
	r.Kill()
	s.Exec(t, "INSERT INTO "+table+" VALUES (0, 0); DROP TABLE "+table+"_low")
	r.Restart()
	readUntilEqual(t, r, 0, table)
	r.Checkpoint()
	r.Kill()
	if err := at.dropSlot(t.Context(), slotOf(t.Name())); err != nil {
		t.Fatal(err)
	}
	s.Exec(t, "DELETE FROM "+table+" WHERE n % 3 = 0")
	r.Restart()
	readUntilEqual(t, r, 0, table)
}

func TestALockedTableDelaysOnlyItsOwnResync(t *testing.T) {
	s, at, source := postgrestest.Shared(t), server(t), sharedSlot(t, databasetest.Balances, nil)
	locked, other := s.Table(t, balances), s.Table(t, balances)
	requested := source(locked)
	r := databasetest.NewLogReplica(t, requested, source(other))
	for !r.Consistent() {
		r.Read()
	}
	r.Tables[0][7] = 7 // the table has no such row
	r.Checkpoint()
	connector.SourceHooksOf(requested).RequestResync([]connector.ResyncRequest{{ID: 1}})
	r.Restart()
	locker, err := at.connect(t.Context(), nil)
	if err == nil {
		defer hangUp(locker)
		err = run(t.Context(), locker, "BEGIN; LOCK "+locked)
	}
	if err != nil {
		t.Fatal(err)
	}
	for n := range 3 {
		s.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, 0)", other, n))
		readUntilEqual(t, r, 1, other)
	}
	if status := r.Status(); status[0].Phase != connector.TableResyncing || status[1].Phase != connector.TableStreaming {
		t.Errorf("the status is %+v", status)
	}
	hangUp(locker)
	readUntilEqual(t, r, 0, locked)
}

func TestAGeneratedColumnHasItsValueAtTheTimeOfTheChange(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, word text, s text GENERATED ALWAYS AS (upper(word) || n::text) STORED")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(table)}), nil)
	s.Exec(t, strings.ReplaceAll(`INSERT INTO @ VALUES (1, 'a,"b'), (2, NULL), (3, ''); DELETE FROM @`, "@", table))
	databasetest.Same(t, f.Take(6)[:3], []string{`+{"n":1,"s":"A,\"B1"}`, `+{"n":2,"s":null}`, `+{"n":3,"s":"3"}`})
}

// countedConn counts the writes to a server, which bound the round trips.
type countedConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func TestTheRoundTripsOfARestartDoNotDependOnTheNumberOfTables(t *testing.T) {
	var writes atomic.Int64
	source := sharedSlot(t, databasetest.Balances, func(cfg *CaptureConfig) {
		cfg.Server.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			return countedConn{c, &writes}, err
		}
	})
	next := func() connector.Source { return source(postgrestest.Shared(t).Table(t, balances)) }
	r := databasetest.NewLogReplica(t, next())
	var counts []int64
	for _, n := range []int{2, 20} {
		r.Checkpoint()
		r.Kill()
		added := make([]connector.Source, n)
		for i := range added {
			added[i] = next()
		}
		writes.Store(0)
		r.Restart(added...)
		counts = append(counts, writes.Load())
	}
	if counts[1] > counts[0]+9 { // the previous reader can still be canceling a query
		t.Errorf("adding 2 and 20 tables took %v writes", counts)
	}
}
