package postgres

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestRestoredSinksOpenDuringAnOutage(t *testing.T) {
	s, ctx := postgrestest.Shared(t), connector.For(t.Context(), connector.Caller{Restored: true})
	var available atomic.Bool
	direct := server(t)
	interrupted := direct
	interrupted.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if !available.Load() {
			return nil, errors.New("no route to host")
		}
		return direct.Dial(ctx, network, address)
	}
	parent := s.Table(t, "n bigint PRIMARY KEY, s text")
	child := s.Table(t, "n bigint PRIMARY KEY REFERENCES "+parent+", s text")
	var members []connector.GroupMember
	for _, table := range []string{child, parent} {
		sink := sinkOf(t, SinkConfig{Server: interrupted, Table: Name(table), Key: []string{"n"}, Grouped: true})
		w, err := sink.Open(ctx, connector.WriterID{Pipeline: t.Name(), Sink: table})
		if err != nil {
			t.Fatal(err)
		}
		members = append(members, connector.GroupMember{Sink: sink, Transactions: []connector.Transaction{databasetest.PrepareChanges(t, w, 1, "1:a")}})
	}
	for _, up := range []bool{false, true} {
		available.Store(up)
		if err := connector.SinkHooksOf(members[0].Sink).PublishGroup(ctx, members); (err == nil) != up || errors.Is(err, connector.ErrPermanent) {
			t.Fatalf("available %v: %v", up, err)
		}
	}
	databasetest.Same(t, s.Rows(t, "SELECT n, s FROM "+child), []string{"1 a"})
}

func TestATransactionWithOmittedRowsAdvancesTheMark(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	sink := sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: t.Name(), Sink: table})
	if err != nil {
		t.Fatal(err)
	}
	for i, changes := range []string{"1:a 2:b", "7:x -1 3:c", "7:x"} {
		txn := databasetest.PrepareChanges(t, w, uint64(i+1), changes)
		txn.Chunks, err = sink.OmitRows(txn.Chunks, func(b *batch.Batch, row int) bool { return b.Columns[0].IntAt(row) == 7 })
		if err := errors.Join(err, sink.Publish(t.Context(), txn), sink.CheckMarks(t.Context(), txn.Marks)); err != nil {
			t.Fatal(err)
		}
	}
	databasetest.Same(t, s.Rows(t, "SELECT n, s FROM "+table+" ORDER BY n"), []string{"2 b", "3 c"})
}
