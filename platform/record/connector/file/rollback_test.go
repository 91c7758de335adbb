package file

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// markableDirectory returns a directory that supports extended attributes.
func markableDirectory(t *testing.T) string {
	dir := t.TempDir()
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := setAttribute(f, "user.test"); err != nil {
		t.Skipf("%s does not support extended attributes: %v", dir, err)
	}
	return filepath.Join(dir, "out")
}

func numberedRows() func(n int) *batch.Batch {
	next := int64(0)
	return func(n int) *batch.Batch {
		b := batch.NewBuilder(rowSchema)
		for range n {
			b.Column(0).AppendInt64(next)
			b.Column(1).AppendString("x")
			b.EndRow(batch.NoTime)
			next++
		}
		return b.Finish("", 0)
	}
}

func TestARestoredDirectoryIsDetected(t *testing.T) {
	dir := markableDirectory(t)
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open:    func(t *testing.T) connector.Sink { return sinkOf(t, SinkConfig{Path: dir + "/", RollBytes: 1}) },
			Rows:    numberedRows(),
			Visible: func(t *testing.T) []string { return strings.Fields(visible(t, dir)) },
		},
		Snapshot: func(t *testing.T) func() {
			if out, err := exec.Command("cp", "-a", dir, dir+".copy").CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			return func() {
				if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".copy", dir)); err != nil {
					t.Fatal(err)
				}
			}
		},
		IgnoresMissingMarks: true,
	})
}

func TestConsumedFilesAndDelayedPublishersAreNotARollback(t *testing.T) {
	dir, rows := markableDirectory(t), numberedRows()
	s := sinkOf(t, SinkConfig{Path: dir + "/", RollBytes: 1})
	id := connector.WriterID{Pipeline: "p", Sink: "s"}
	w, err := s.Open(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	var txns []connector.Transaction
	for checkpoint := uint64(1); checkpoint <= 2; checkpoint++ {
		b := rows(1)
		err := w.Write(b)
		b.Release()
		txn, prepared := w.Prepare(t.Context(), checkpoint)
		if err := errors.Join(err, prepared, s.Publish(t.Context(), txn)); err != nil {
			t.Fatal(err)
		}
		txns = append(txns, txn)
	}
	for _, step := range []struct {
		name string
		err  func() error
	}{
		{"the older transaction is published again", func() error { return s.Publish(t.Context(), txns[0]) }},
		{"the newest file is deleted", func() error { return os.Remove(s.path(s.finalName(id, 2))) }},
		{"the directory is deleted", func() error { return os.RemoveAll(dir) }},
	} {
		if err := errors.Join(step.err(), s.CheckMarks(t.Context(), txns[1].Marks)); err != nil {
			t.Errorf("%s: %v", step.name, err)
		}
	}
}
