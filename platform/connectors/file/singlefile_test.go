package file

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// sharedFile is a single file to which several pipelines append.
type sharedFile struct {
	t   *testing.T
	cfg SinkConfig
}

func newSharedFile(t *testing.T) sharedFile {
	return sharedFile{t, SinkConfig{Path: filepath.Join(t.TempDir(), "out"), Header: "header"}}
}

func (f sharedFile) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f sharedFile) prepare(pipeline string, checkpoint uint64, from, to int) connector.Transaction {
	w, err := sinkOf(f.t, f.cfg).Open(f.t.Context(), connector.WriterID{Pipeline: pipeline, Sink: "s"})
	f.must(err)
	defer w.Close()
	writeRows(f.t, w, from, to)
	txn, err := w.Prepare(f.t.Context(), checkpoint)
	f.must(err)
	return txn
}

func (f sharedFile) publish(txn connector.Transaction) error {
	return sinkOf(f.t, f.cfg).Publish(f.t.Context(), txn)
}

// crash interrupts a publication when the last bytes of the append are still missing.
func (f sharedFile) crash(txn connector.Transaction, missing int) {
	f.t.Helper()
	defer failpoint.Fail(failpoint.FileAppended, 1)()
	if err := f.publish(txn); !errors.Is(err, failpoint.ErrInjected) {
		f.t.Fatalf("got %v, want the injected failure", err)
	}
	f.must(os.Truncate(f.cfg.Path, int64(len(f.text())-missing)))
}

func (f sharedFile) text() string {
	text, err := os.ReadFile(f.cfg.Path)
	f.must(err)
	return string(text)
}

// All transactions have the same rows, so that the contents alone cannot tell which ones were appended.
func TestASingleFileHasEachRowOnceAfterACrashAtAnyByte(t *testing.T) {
	rows := jsonLines(0, 2)
	first := len(jsonLines(0, 1))
	for _, missing := range []int{0, 1, first - 1, first, first + 1, len(rows) - 1, len(rows)} {
		f := newSharedFile(t)
		one, two, other := f.prepare("p", 1, 0, 2), f.prepare("p", 2, 0, 2), f.prepare("q", 1, 0, 2)
		if got := f.text(); got != "header\n" {
			t.Fatalf("before the commit: %q", got)
		}
		f.must(f.publish(one))
		f.crash(two, missing)
		f.must(f.publish(other))
		f.crash(two, min(missing, 1))
		for _, txn := range []connector.Transaction{one, two, two, other} {
			f.must(f.publish(txn))
		}
		kept := rows[:(len(rows)-missing)/first*first]
		if got, want := f.text(), "header\n"+rows+kept+rows+rows[len(kept):]; got != want {
			t.Errorf("%d bytes missing:\ngot  %q\nwant %q", missing, got, want)
		}
	}
}

func TestASingleFileCanBeRotatedExceptDuringAnAppend(t *testing.T) {
	f := newSharedFile(t)
	one, two, three := f.prepare("p", 1, 0, 1), f.prepare("p", 2, 1, 2), f.prepare("p", 3, 2, 3)
	f.must(errors.Join(f.publish(one), os.Remove(f.cfg.Path), f.publish(one), f.publish(two)))
	if got := f.text(); got != "header\n"+jsonLines(1, 2) {
		t.Errorf("after a rotation: %q", got)
	}
	f.crash(three, 0)
	f.must(os.Remove(f.cfg.Path))
	if err := f.publish(three); !errors.Is(err, connector.ErrInDoubt) {
		t.Errorf("got %v, want output in doubt", err)
	}
	three.Doubt = connector.PublishAgain
	if f.must(f.publish(three)); !strings.HasSuffix(f.text(), "header\n"+jsonLines(2, 3)) {
		t.Errorf("after the decision: %q", f.text())
	}
}
