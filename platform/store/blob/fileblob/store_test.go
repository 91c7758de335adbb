package fileblob

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/blobtest"
)

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestFolderStore(t *testing.T) {
	blobtest.Run(t, func(t *testing.T) blob.Store { return open(t, t.TempDir()) })
}

func TestDirectoryWithoutHardLinks(t *testing.T) {
	blobtest.Run(t, func(t *testing.T) blob.Store {
		s := open(t, t.TempDir())
		s.link = func(from, to string) error {
			return &os.LinkError{Op: "link", Old: from, New: to, Err: syscall.EOPNOTSUPP}
		}
		return s
	})
}

func TestPutSyncsTheWholePathAndUndoesAFailedSync(t *testing.T) {
	s := open(t, t.TempDir())
	defer s.Close()
	s.syncDir = func(string) error { return syscall.EIO }
	if _, err := s.Put(t.Context(), "a/b/c", strings.NewReader("x")); !errors.Is(err, syscall.EIO) {
		t.Fatalf("Put returned %v, want EIO", err)
	}
	var synced []string
	s.syncDir = func(dir string) error {
		synced = append(synced, dir)
		return nil
	}
	// The second write finds the object, and its caller may rely on it.
	for _, want := range []error{nil, blob.ErrExists} {
		synced = nil
		if _, err := s.Put(t.Context(), "a/b/c", strings.NewReader("x")); !errors.Is(err, want) {
			t.Fatalf("Put returned %v, want %v", err, want)
		}
		if want := []string{s.path("a/b"), s.path("a"), s.root}; !slices.Equal(synced, want) {
			t.Errorf("synced %v, want %v", synced, want)
		}
	}
}

func TestPutContentReplacesAnIncompleteObject(t *testing.T) {
	s := open(t, t.TempDir())
	defer s.Close()
	for _, stored := range []string{"", "wh", "whole", "wholf"} {
		if err := os.WriteFile(s.path("object"), []byte(stored), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := blob.PutContent(t.Context(), s, "object", []byte("whole")); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(s.path("object")); string(got) != "whole" {
			t.Errorf("%q became %q", stored, got)
		}
	}
}

func TestWhatADeadProcessLeftIsRemovedAndWhatALivingOneWritesIsNot(t *testing.T) {
	dir := t.TempDir()
	dead := open(t, dir)
	if err := os.WriteFile(filepath.Join(dead.aside, "half"), []byte("half of an obj"), 0o644); err != nil {
		t.Fatal(err)
	}
	living := open(t, dir)
	defer living.Close()
	if _, err := os.Stat(filepath.Join(dead.aside, "half")); err != nil {
		t.Fatalf("a process that holds its lock lost its file: %v", err)
	}
	dead.lock.Close() // as the kernel does when a process dies
	third := open(t, dir)
	defer third.Close()
	if _, err := os.Stat(dead.aside); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("the dead process's folder is still there: %v", err)
	}
	if _, err := living.Put(t.Context(), "a/b", strings.NewReader("x")); err != nil {
		t.Fatalf("the living process cannot write: %v", err)
	}
}

func TestClosingLeavesNothingButObjects(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	if _, err := s.Put(t.Context(), "a/b", strings.NewReader("x")); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(t.Context(), "a/b"); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != 1 || entries[0].Name() != asideFolder {
		t.Fatalf("left in the folder: %v, %v", entries, err)
	}
}

func TestAFullDiskIsSaidWithTheWayOutAndLeavesNothing(t *testing.T) {
	s := open(t, t.TempDir())
	defer s.Close()
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		s.write = func(name string, r io.Reader, direct bool) (int64, error) {
			if _, err := writeFile(name, io.LimitReader(r, 3), direct); err != nil {
				return 0, err
			}
			return 3, &os.PathError{Op: "write", Path: name, Err: cause}
		}
		_, err := s.Put(t.Context(), "a/b", strings.NewReader("123456"))
		if !errors.Is(err, blob.ErrFull) || !strings.Contains(err.Error(), "free up space on the disk that holds "+s.root) {
			t.Errorf("%v gave: %v", cause, err)
		}
	}
	s.write = writeFile
	if left, _ := os.ReadDir(s.aside); len(left) != 0 {
		t.Errorf("left aside: %v", left)
	}
	if _, err := s.Put(t.Context(), "a/b", strings.NewReader("123456")); err != nil {
		t.Errorf("after space was freed: %v", err)
	}
}
