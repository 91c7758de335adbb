package server

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestTheDataDirectoryIsPrivate(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;", false)
	for _, request := range [][2]string{{"POST /v1/topics/events", `{"k":"a"}`}, {"POST /v1/sql?after=now", "SELECT * FROM v"}, {"POST /weir.v1.SavepointService/CreateSavepoint", `{"pipeline":"p"}`}} {
		response := a.open(request[0], request[1], "Content-Type", map[bool]string{true: "application/json", false: "text/plain"}[request[1][0] == '{'])
		if response.Body.Close(); response.StatusCode != 200 {
			t.Fatalf("%s: %s", request[0], response.Status)
		}
	}
	a.check(a.Close())
	open := func(dirsOnly bool) (names []string) {
		a.check(filepath.WalkDir(a.dir, func(name string, d fs.DirEntry, err error) error {
			if info, err := os.Stat(name); err == nil && info.Mode()&otherUsers != 0 && (d.IsDir() || !dirsOnly) {
				names = append(names, name)
			}
			return nil
		}))
		return names
	}
	if names := open(false); names != nil {
		t.Errorf("other users have permissions on %q", names)
	}

	for _, name := range []string{".", "blobs", "cache"} {
		a.check(os.Chmod(filepath.Join(a.dir, name), 0o755))
	}
	a.launch()
	if names := open(true); names != nil {
		t.Errorf("after a restart, other users have permissions on %q", names)
	}
}

func TestASharedDirectoryStaysShared(t *testing.T) {
	dir, shared := t.TempDir(), 0o777|fs.ModeSticky
	os.Chmod(dir, shared)
	if err := makePrivate(dir); err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat(dir); info.Mode()&^fs.ModeDir != shared {
		t.Errorf("the mode is %v", info.Mode())
	}
}
