package powercut

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/durable"
)

// The test also shows that package durable syncs everything that a file depends on.
func TestCutsKeepSyncedDataAndLoseOtherData(t *testing.T) {
	dir := t.TempDir()
	disk, err := MountStrict(dir, 1)
	if err != nil {
		t.Skipf("FUSE requires root: %v", err)
	}
	defer disk.Unmount()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	outcomes := map[string]bool{}
	for i := range 30 {
		sub := filepath.Join(dir, strings.Repeat("d", i+1), "e")
		must(durable.MkdirAll(sub, 0o755))
		must(durable.Create(filepath.Join(sub, "created"), strings.NewReader("old"), 0o600))
		must(durable.Create(filepath.Join(sub, "replaced"), strings.NewReader("old"), 0o600))
		must(durable.Replace(filepath.Join(sub, "replaced"), strings.NewReader("new"), 0o600))
		must(os.WriteFile(filepath.Join(sub, "unsynced"), []byte("data"), 0o600))
		must(disk.Cut(func() {}))
		read := func(name string) string {
			b, err := os.ReadFile(filepath.Join(sub, name))
			if os.IsNotExist(err) {
				return "missing"
			}
			must(err)
			return string(b)
		}
		if created, replaced := read("created"), read("replaced"); created != "old" || replaced != "new" {
			t.Fatalf("cut %d left %q and %q, want old and new", i, created, replaced)
		}
		outcomes[read("unsynced")] = true
	}
	if !outcomes["missing"] || !outcomes[""] {
		t.Errorf("an unsynced file must be missing after some cuts and empty after others; got %v", outcomes)
	}
}
