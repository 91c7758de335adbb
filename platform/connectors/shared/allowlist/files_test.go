package allowlist

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestFilesWorkWithinTheLimit(t *testing.T) {
	base := t.TempDir()
	protected := &Protected{Paths: []string{filepath.Join(base, "data")}}
	for _, folders := range []string{"", base, base + "/a", base + "/a/b"} {
		files := connector.Files{Authorize: limits(t, "", folders).Protect(protected).File}
		dir := base + "/a/b"
		if err := errors.Join(os.RemoveAll(base+"/a"), files.MkdirAll(dir)); err != nil {
			t.Fatal(err)
		}
		f, temp, err := files.CreateTemp(dir, ".temp-")
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteString("content")
		if err := errors.Join(err, f.Close(), files.Rename(temp, dir+"/1"), files.Link(dir+"/1", dir+"/2"), files.Remove(dir+"/1"), files.SyncDir(dir)); err != nil {
			t.Fatalf("limit %q: %v", folders, err)
		}
		if info, err := files.Stat(dir + "/2"); err != nil || info.Size() != int64(len("content")) {
			t.Errorf("limit %q: %v, %v", folders, info, err)
		}
	}
}

func TestDirectoryReplacedAfterAuthorizationIsNotFollowed(t *testing.T) {
	base := t.TempDir()
	if err := errors.Join(os.MkdirAll(base+"/own/sub", 0o755), os.Mkdir(base+"/data", 0o755), os.WriteFile(base+"/data/key", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	l := limits(t, "", base).Protect(&Protected{Paths: []string{base + "/data"}})
	files := connector.Files{Authorize: func(path string) (connector.Location, error) {
		at, err := l.File(path)
		if err := errors.Join(err, os.Remove(base+"/own/sub"), os.Symlink("../data", base+"/own/sub")); err != nil {
			t.Fatal(err)
		}
		return at, nil
	}}
	if f, err := files.Open(base + "/own/sub/key"); err == nil {
		t.Error("the protected file was opened", f.Close())
	}
}

func TestHardLinkToProtectedFileIsDenied(t *testing.T) {
	base := t.TempDir()
	if err := errors.Join(os.WriteFile(base+"/key", nil, 0o600), os.Link(base+"/key", base+"/alias")); err != nil {
		t.Fatal(err)
	}
	var denial *Denial
	if _, err := limits(t, "", "").Protect(&Protected{Paths: []string{base + "/key"}}).File(base + "/alias"); !errors.As(err, &denial) {
		t.Errorf("got %v, want a denial", err)
	}
}
