package file

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

func TestAFileThatChangesWhileTheSourceSleepsIsReportedOnce(t *testing.T) {
	for contents, changed := range map[string]bool{jsonLines(0, 1): false, jsonLines(0, 2): true, jsonLines(1, 2): true} {
		cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond}
		path := write(t, filepath.Join(cfg.Path, "a.json"), jsonLines(0, 1))
		f := databasetest.Follow(t, sourceOf(t, "json", cfg), nil)
		for f.Take(1); !f.Last.Drained; {
			f.Changes()
		}
		if err := os.Chtimes(write(t, path, contents), time.Time{}, time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{changed, false} {
			at, err := f.Reader.(*lane).Keep(f.Position())
			if err != nil {
				t.Fatal(err)
			}
			idle, err := NewIdleSource(t.Context(), cfg, map[string]connector.Position{laneID(0, 1): at})
			if err != nil {
				t.Fatal(err)
			}
			wakes, err := idle.News(t.Context())
			f = databasetest.Follow(t, sourceOf(t, "json", cfg), at)
			if f.Changes(); err != nil || wakes != want || (f.Last.Skipped != nil) != want {
				t.Errorf("%q: wakes: %t, skipped: %v, error: %v; want %t", contents, wakes, f.Last.Skipped, err, want)
			}
		}
	}
}

func TestLateAndReplacedFilesAreReportedOnce(t *testing.T) {
	for name, p := range places(t) {
		cfg := SourceConfig{Watch: time.Millisecond, InOrder: true}
		var at connector.Position
		restart := func(after string, want int) {
			f, gaps := databasetest.Follow(t, p.source(cfg), at), 0
			for !f.Last.Drained {
				if f.Changes(); f.Last.Skipped != nil {
					gaps++
				}
			}
			if at = f.Position(); gaps != want {
				t.Errorf("%s, after %s: got %d gaps, want %d", name, after, gaps, want)
			}
		}
		for i := range maxRecentFiles + 5 {
			p.put(fmt.Sprintf("%02d.json", i), jsonLines(i, i+1))
		}
		restart("ordered files", 0)
		p.put("20a.json", jsonLines(0, 1))
		restart("a late file", 1)
		if files, ok := p.source(cfg).cfg.Bucket.(*bucket.Files); ok {
			removeFiles(t, files, "in/30.json")
		}
		p.put("30.json", jsonLines(0, 2))
		restart("a replacement", 1)
		restart("no change", 0)
	}
}
