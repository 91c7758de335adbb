package sqlite

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// fileServer implements databasetest.Server.
type fileServer struct {
	*db
	tables int
}

func (s *fileServer) Exec(_ testing.TB, sql string)            { s.exec(sql) }
func (s *fileServer) Rows(_ testing.TB, query string) []string { return s.rows(query) }

func (s *fileServer) Table(_ testing.TB, columns string) string {
	s.tables++
	s.exec(fmt.Sprintf("CREATE TABLE t%d (%s)", s.tables, columns))
	return fmt.Sprint("t", s.tables)
}

func TestARepairAppendsNoRowTwice(t *testing.T) {
	d := newDB(t, "")
	databasetest.RestoredTables(t, &fileServer{db: d}, func(table, marks string) connector.Sink {
		return d.sink(SinkConfig{Table: table, Schema: databasetest.AppendedRows, Marks: marks})
	})
}

func TestASinkDetectsLostTransactions(t *testing.T) {
	d, next := newDB(t, "CREATE TABLE t (n INTEGER PRIMARY KEY, s TEXT)"), 0
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open: func(*testing.T) connector.Sink { return d.sink(SinkConfig{}) },
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(*testing.T) []string { return d.rows("SELECT * FROM t") },
		},
		Snapshot: func(*testing.T) func() {
			d.exec("CREATE TABLE saved AS SELECT * FROM t; CREATE TABLE saved_marks AS SELECT * FROM weir_checkpoints")
			return func() {
				d.exec("DELETE FROM t; INSERT INTO t SELECT * FROM saved; DELETE FROM weir_checkpoints; INSERT INTO weir_checkpoints SELECT * FROM saved_marks")
			}
		},
	})
}

func TestASinkDetectsThatItsFileWasReplacedOrDeleted(t *testing.T) {
	d := newDB(t, "")
	sink := d.sink(SinkConfig{})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "p"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	first, second := databasetest.PrepareChanges(t, w, 1, "1:a"), databasetest.PrepareChanges(t, w, 2, "2:b")
	err = sink.Publish(t.Context(), first)
	backup, failed := os.ReadFile(d.Path)
	if err = errors.Join(err, failed, sink.Publish(t.Context(), second), os.Remove(d.Path), os.WriteFile(d.Path, backup, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, found := range []uint64{1, 0} {
		err := sink.CheckMarks(t.Context(), second.Marks)
		if lost, ok := errors.AsType[*connector.OutputLost](err); !ok || lost.Found != found {
			t.Errorf("got %v, want the loss of the checkpoints after %d", err, found)
		}
		os.Remove(d.Path)
	}
}

func TestASinkDetectsThatItsTableWasEmptied(t *testing.T) {
	d := newDB(t, "")
	databasetest.EmptiedTables(t, &fileServer{db: d}, func(table string) connector.Sink {
		return d.sink(SinkConfig{Table: table, Key: []string{"n"}, ProtectRows: true})
	}, "VACUUM")
}

func TestKeysThatACollationEqualsDoNotShareARow(t *testing.T) {
	s := &fileServer{db: newDB(t, "")}
	databasetest.KeyCollisionsOfOneTask(t, s, "TEXT COLLATE NOCASE", func(table string, g connector.Guarantee) connector.Sink {
		return s.sink(SinkConfig{Table: table, Key: []string{"s"}, Guarantee: g})
	})
	keys := schema.MustParse("s:utf8")
	table := s.Table(t, "s TEXT COLLATE RTRIM PRIMARY KEY")
	to := s.sink(SinkConfig{Table: table, Schema: keys, Key: []string{"s"}})
	rejected := databasetest.Put(t, to, 1, databasetest.Made(t, keys, `{"s":"a"}`, `{"s":"a "}`))
	rejected = append(rejected, databasetest.Put(t, to, 2, databasetest.Made(t, keys, `{"s":"a"}`))...)
	databasetest.Put(t, to, 3, databasetest.Made(t, keys, `-{"s":"a "}`))
	if got := s.rows("SELECT s FROM " + table); len(rejected) != 1 || len(got) != 1 {
		t.Errorf("got the rows %q and the dead letters %q", got, rejected)
	}
}
