//go:build unix

package dirorigin

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, dir string) *Tracker {
	t.Helper()
	tracker := Open(dir, Options{Run: rand.Text(), StoreID: "bucket", Clock: time.Now})
	must(t, tracker.Check(t.Context()))
	return tracker
}

// check returns the status of a directory after a short run.
func check(t *testing.T, dir string) *Status {
	t.Helper()
	tracker := start(t, dir)
	must(t, tracker.Close())
	return tracker.Status()
}

// copyOf waits for the next tick of the file system's clock, which can be coarse.
func copyOf(t *testing.T, dir string) string {
	t.Helper()
	for ; ; time.Sleep(time.Millisecond) {
		to := t.TempDir()
		must(t, os.CopyFS(to, os.DirFS(dir)))
		if identify(filepath.Join(to, anchorFile)).Changed != identify(filepath.Join(dir, anchorFile)).Changed {
			return to
		}
	}
}

func TestACopyOfARunningOriginalRemainsOneUntilItIsAdopted(t *testing.T) {
	original := t.TempDir()
	running := start(t, original)
	copied := copyOf(t, original)
	first := check(t, copied)
	must(t, errors.Join(running.Close(), os.RemoveAll(original)))
	if again := check(t, copied); first.Copy == nil || again.Copy == nil || again.Copy.ID != first.Copy.ID || !again.YieldsStore {
		t.Fatalf("the status is %+v, and then %+v", first, again)
	}
	if second := check(t, copyOf(t, copied)).Copy; second == nil || second.ID == first.Copy.ID {
		t.Errorf("a copy of the copy %v is %v", first.Copy, second)
	}
	must(t, Adopt(copied))
	if s := check(t, copied); s.Copy != nil || s.YieldsStore || s.FormerID != first.Copy.ID {
		t.Errorf("the adopted copy has the status %+v", s)
	}
}

func TestACopyBecomesAMoveWhenTheUnusedOriginalIsRemoved(t *testing.T) {
	original := t.TempDir()
	check(t, original)
	copied := start(t, copyOf(t, original))
	if s := copied.Status(); s.Copy == nil || s.YieldsStore {
		t.Errorf("while the original exists, the status is %+v", s)
	}
	must(t, errors.Join(os.RemoveAll(original), copied.Check(t.Context()), copied.Close()))
	if s := copied.Status(); s.Copy != nil || s.Restore != nil {
		t.Errorf("after the move, the status is %+v", s)
	}
}

func TestRenamingAndChangingPermissionsMakeNoCopy(t *testing.T) {
	dir := t.TempDir()
	check(t, dir)
	copied, renamed := copyOf(t, dir), filepath.Join(t.TempDir(), "renamed")
	must(t, errors.Join(os.Rename(dir, renamed), os.Chmod(filepath.Join(renamed, anchorFile), 0o660)))
	running := start(t, renamed)
	if c := running.Status().Copy; c != nil {
		t.Errorf("got the copy %v", c)
	}
	if runtime.GOOS == "linux" && check(t, copied).Copy == nil {
		t.Error("a copy does not notice that the renamed original is running")
	}
	must(t, running.Close())
}

func TestADamagedRecordProvesNothing(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, recordFile), []byte("{"), 0o600))
	if check(t, dir).Copy == nil {
		t.Error("the directory counts as the original")
	}
}
