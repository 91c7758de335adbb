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
