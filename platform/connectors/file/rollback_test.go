package file

import (
	"context"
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

// noAttributes is a file system without extended attributes.
type noAttributes struct{ attributeStore }

func (noAttributes) ListAttributes(context.Context, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// remoteWithoutAttributes is an HDFS that rejects extended attributes.
type remoteWithoutAttributes struct {
	Remote
	noAttributes
}

func (remoteWithoutAttributes) Root() string { return "hdfs://namenode/" }

func TestRequiredMarksFailInHDFSWithoutAttributes(t *testing.T) {
	for _, required := range []bool{false, true} {
		s := &Sink{cfg: SinkConfig{Path: "out/", Bucket: remoteWithoutAttributes{}, RequireMarks: required}, folder: true}
		if err := s.leaveMark(t.Context(), &connector.Transaction{Checkpoint: 1}); (err != nil) != required || errors.Is(err, connector.ErrPermanent) != required {
			t.Errorf("required: %t; got %v", required, err)
		}
	}
}

func TestADirectoryWithoutAttributesHasHiddenMarks(t *testing.T) {
	dir, id := t.TempDir(), connector.WriterID{Pipeline: "p", Sink: "s"}
	marks := newLocalMarks(noAttributes{}, connector.Files{}, dir)
	if err := errors.Join(marks.raise(t.Context(), id, 1), marks.raise(t.Context(), id, 3), marks.raise(t.Context(), id, 2)); err != nil {
		t.Fatal(err)
	}
	s := sinkOf(t, SinkConfig{Path: dir + "/"})
	for checkpoint, lost := range map[uint64]bool{3: false, 4: true} {
		if err := s.CheckMarks(t.Context(), []connector.Mark{{Writer: id, Checkpoint: checkpoint}}); errors.As(err, new(*connector.OutputLost)) != lost {
			t.Errorf("checkpoint %d: got %v", checkpoint, err)
		}
	}
	if names, err := expand(connector.Files{}, []string{dir}); len(names) > 0 || err != nil {
		t.Errorf("a source reads %q, %v", names, err)
	}
}
