package sqlite

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// mortal simulates the disk of a process that is killed after a given number of file changes. No further changes are applied, and its locks
// are released once it has closed its files.
type mortal struct {
	vfs.VFS
	left int
	died func()
}

func (m *mortal) change() error {
	if m.left--; m.left == 0 {
		m.died()
	}
	if m.left <= 0 {
		return sqlite3.IOERR
	}
	return nil
}

func (m *mortal) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	f, flags, err := m.VFS.(vfs.VFSFilename).OpenFilename(name, flags)
	return &mortalFile{f, m}, flags, err
}

func (m *mortal) Delete(name string, syncDir bool) error {
	if err := m.change(); err != nil {
		return err
	}
	return m.VFS.Delete(name, syncDir)
}

type mortalFile struct {
	vfs.File
	of *mortal
}

func (f *mortalFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.of.change(); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

func (f *mortalFile) Truncate(size int64) error {
	if err := f.of.change(); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *mortalFile) Sync(flags vfs.SyncFlag) error {
	if err := f.of.change(); err != nil {
		return err
	}
	return f.File.Sync(flags)
}

// A process may be killed before any of its file changes. The next process publishes exactly the missing rows.
func TestAFileSurvivesProcessCrashes(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (n INTEGER, s TEXT)")
	w, err := d.sink(SinkConfig{}).Open(t.Context(), connector.WriterID{Pipeline: "killed", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	const size = 2000 // some pages
	kills := 0
	for changes := 1; ; changes++ {
		b := databasetest.Rows((changes-1)*size, size)
		err := w.Write(b)
		b.Release()
		txn, prepared := w.Prepare(t.Context(), uint64(changes))
		if err := errors.Join(err, prepared); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		disk := &mortal{VFS: vfs.Find(""), left: changes, died: cancel}
		vfs.Register("mortal", disk)
		dying := *d
		dying.Path = "file:" + (&url.URL{Path: d.Path}).EscapedPath() + "?vfs=mortal"
		sink := dying.sink(SinkConfig{})
		err = sink.Publish(ctx, txn)
		cancel()
		if err := sink.Close(); err != nil {
			t.Error(err)
		}
		if disk.left > 0 {
			if err != nil {
				t.Fatal(err)
			}
			break
		}
		kills++
		next := d.sink(SinkConfig{})
		if err := errors.Join(next.Publish(t.Context(), txn), next.Publish(t.Context(), txn), next.Close()); err != nil {
			t.Fatalf("behind a kill at change %d: %v", changes, err)
		}
		if got, want := d.rows("SELECT count(*), count(DISTINCT n) FROM t"), []string{fmt.Sprint(changes*size, changes*size)}; !slices.Equal(got, want) {
			t.Fatalf("behind a kill at change %d: rows and different ones are %q, want %q", changes, got, want)
		}
	}
	if kills < 20 {
		t.Errorf("only %d kills: the test proves little", kills)
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}
