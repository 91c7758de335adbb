package iceberg

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestASourceFollowsASnapshotWhoseParentWasCleared(t *testing.T) {
	root := t.TempDir()
	cfg := Config{Location: "file://" + root}
	s := sinkOf(t, cfg, cities, "")
	for id, at := 1, []byte(nil); id <= 2; id++ {
		put(t, s, uint64(id), city(id, "a"))
		files, _ := filepath.Glob(root + "/metadata/*.json")
		if len(files) == 0 {
			t.Fatal("no metadata files")
		}
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err == nil {
				err = os.WriteFile(name, regexp.MustCompile(`"parent-snapshot-id":\s*\d+,`).ReplaceAll(text, nil), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		r, err := openReader(t, SourceConfig{Config: cfg, Streaming: true}, cities, at)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := drain(t, r)
		if err != nil {
			t.Fatal(err)
		}
		same(t, "rows", rows, []string{city(id, "a")})
		at = r.Position()
	}
}
