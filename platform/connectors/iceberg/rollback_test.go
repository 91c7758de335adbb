package iceberg

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestARestoredTableIsDetected(t *testing.T) {
	dir := t.TempDir() + "/numbers"
	open := func(t *testing.T) connector.Sink { return sinkOf(t, Config{Location: "file://" + dir}, numbers, "") }
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{Open: open, Rows: someRows, Visible: func(t *testing.T) []string { return visible(t, open(t).(*Sink), numbers) }},
		Snapshot: func(t *testing.T) func() {
			if err := os.CopyFS(dir+".copy", os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			return func() {
				if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".copy", dir)); err != nil {
					t.Fatal(err)
				}
			}
		},
	})
}

// changeTable edits the metadata of the catalog's only table, as another engine would.
func (s *server) changeTable(edit func(m object, snapshots []any)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.tables {
		snapshots, _ := m["snapshots"].([]any)
		edit(m, snapshots)
	}
}

func setCurrentSnapshot(m object, snapshot any) {
	id := snapshot.(object)["snapshot-id"]
	m["current-snapshot-id"], m["refs"].(object)["main"].(object)["snapshot-id"] = id, id
}

func TestARollbackToAnEarlierSnapshotIsDetected(t *testing.T) {
	catalog := newServer(t, "file://"+t.TempDir())
	open := func(t *testing.T) connector.Sink {
		return sinkOf(t, Config{Catalog: catalog.catalog("lake.numbers")}, numbers, "")
	}
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{Open: open, Rows: someRows, Visible: func(t *testing.T) []string { return visible(t, open(t).(*Sink), numbers) }},
		Snapshot: func(*testing.T) func() {
			var target any
			catalog.changeTable(func(_ object, snapshots []any) { target = snapshots[len(snapshots)-1] })
			return func() { catalog.changeTable(func(m object, _ []any) { setCurrentSnapshot(m, target) }) }
		},
	})
}

func TestLaterSnapshotsAndTheirRollbackOrExpiryAreNoLoss(t *testing.T) {
	catalog := newServer(t, "file://"+t.TempDir())
	s := sinkOf(t, Config{Catalog: catalog.catalog("lake.cities")}, "id:int64,city:utf8?", "")
	put(t, s, 1, city(1, "Oslo"))
	marks, err := s.ReadMarks(t.Context(), writerID)
	if err != nil || len(marks) != 1 {
		t.Fatal(marks, err)
	}
	for range 3 { // deletes all rows that it finds
		m, err := s.catalog.load(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		found, err := s.scan(t.Context(), m, m.CurrentSnapshot())
		if err != nil {
			t.Fatal(err)
		}
		d := s.draft(m)
		d.removed = found.data
		if err := d.commit(t.Context(), "delete", nil); err != nil {
			t.Fatal(err)
		}
	}
	for i, edit := range []func(object, []any){
		func(object, []any) {},
		func(m object, snapshots []any) { setCurrentSnapshot(m, snapshots[2]) },
		func(m object, snapshots []any) { m["snapshots"] = snapshots[2:] },
	} {
		catalog.changeTable(edit)
		if err := sinkOf(t, s.cfg, s.cfg.Schema.String(), "").CheckMarks(t.Context(), marks); err != nil {
			t.Errorf("change %d: %v", i, err)
		}
	}
}

func TestAnExpiredMarkOrAnotherTableIsNotARollback(t *testing.T) {
	s := sinkOf(t, Config{Location: "file://" + t.TempDir() + "/numbers"}, numbers, "")
	id := connector.WriterID{Pipeline: "p", Sink: "s"}
	if _, err := s.Open(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	m, err := s.catalog.load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		age    time.Duration
		detail string
		lost   bool
	}{
		"recent":        {time.Hour, string(markDetail(m)), true},
		"expired":       {markFor, string(markDetail(m)), false},
		"another table": {time.Hour, `"another"`, false},
	} {
		err := s.CheckMarks(t.Context(), []connector.Mark{{Writer: id, Checkpoint: 7, Time: time.Now().Add(-c.age), Detail: []byte(c.detail)}})
		if lost := errors.As(err, new(*connector.OutputLost)); lost != c.lost || !lost && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
