package iceberg

import (
	"errors"
	"fmt"
	"testing"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// mirrorSnapshot returns a transaction with the same rows for each of the tables t0, t1 and so on.
func mirrorSnapshot(t *testing.T, s *mirrorSink, checkpoint uint64, tables int, columns []mirror.Column, lines ...string) connector.Transaction {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	check(err)
	for i := range tables {
		table, out := &mirror.Table{Name: fmt.Sprint("t", i), Columns: columns, Key: []string{"id"}}, mirror.NewEncoder()
		layout, err := table.Schema()
		check(err)
		rows := databasetest.Made(t, layout, lines...)
		check(out.Append(mirror.Event{Action: mirror.Mark, Table: table}, 0))
		check(out.Append(mirror.Event{Action: mirror.Change, Table: table, Rows: rows}, 0))
		events := out.Finish("", 0)
		check(w.Write(events))
		events.Release()
		rows.Release()
	}
	txn, err := w.Prepare(t.Context(), checkpoint)
	check(err)
	return txn
}

var mirroredColumns = []mirror.Column{{ID: 1, Name: "id", Type: "int64"}, {ID: 2, Name: "city", Type: "utf8?"}}

func TestAMirrorSharesCatalogClientsAndTagsDroppedValues(t *testing.T) {
	const tables = concurrentTables + 3
	catalog := newServer(t, "file://"+t.TempDir())
	s := newMirrorSink(Config{Catalog: catalog.catalog("")}, "lake.shop", mirror.KeepDropped)
	defer s.Close()
	if err := errors.Join(s.Publish(t.Context(), mirrorSnapshot(t, s, 1, tables, mirroredColumns, city(1, "Oslo"))),
		s.Publish(t.Context(), mirrorSnapshot(t, s, 2, 1, mirroredColumns[:1], `{"id":1}`))); err != nil || len(s.StaleTables()) > 0 {
		t.Fatal(err, s.StaleTables())
	}
	if len(catalog.tables) != tables || catalog.token > concurrentTables {
		t.Errorf("got %d tables and %d tokens", len(catalog.tables), catalog.token)
	}
	same(t, "rows", readAll(t, Config{Catalog: catalog.catalog("lake.shop.t10")}, "id:int64,city:utf8?"), []string{city(1, "Oslo")})
	table, release := s.acquire("t0")
	defer release()
	m, err := table.existing(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if tagged := m.SnapshotByName(mirrorTagPrefix + "2"); tagged == nil || tagged.SequenceNumber != 1 || columnNamed(m.columns, "city") == nil {
		t.Errorf("got the tagged snapshot %v and the columns %v", tagged, m.columns)
	}
}

func TestAMirrorRejectsOnlyTheRowsThatDoNotFit(t *testing.T) {
	dir, valid := "file://"+t.TempDir(), city(1, "00000000-0000-0000-0000-000000000001")
	s := newMirrorSink(Config{Location: dir}, "shop", mirror.KeepDropped)
	defer s.Close()
	table, release := s.acquire("t0")
	columns := apache.NewSchema(0, apache.NestedField{ID: 1, Name: "city", Type: apache.UUIDType{}}, apache.NestedField{ID: 2, Name: "id", Type: apache.Int64Type{}})
	if err := table.catalog.create(t.Context(), columns, apache.NewPartitionSpec()); err != nil {
		t.Fatal(err)
	}
	release()
	txn := mirrorSnapshot(t, s, 1, 2, mirroredColumns, valid, city(2, "Oslo"))
	if refused, _ := errors.AsType[*connector.Refused](s.Publish(t.Context(), txn)); refused == nil || len(refused.Rows) != 1 {
		t.Fatalf("got the rejections %v", refused)
	}
	txn.Doubt = connector.AssumePublished
	if err := s.Publish(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
	same(t, "rows", readAll(t, Config{Location: dir + "/shop/t0"}, "id:int64,city:utf8?"), []string{valid})
}
