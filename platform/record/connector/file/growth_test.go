package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

func TestAFileThatChangesWhileTheSourceSleepsIsReportedOnce(t *testing.T) {
	for contents, changed := range map[string]bool{jsonLines(0, 1): false, jsonLines(1, 3): true, jsonLines(1, 2): true} {
		cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond, SkipLoss: true}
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
		cfg := SourceConfig{Watch: time.Millisecond, InOrder: true, SkipLoss: true}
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
		p.put("30.json", jsonLines(0, 3))
		restart("a replacement", 1)
		restart("no change", 0)
	}
}

func TestAppendedLinesAreReadAndOtherChangesFail(t *testing.T) {
	for _, c := range []struct {
		first, then string
		want        []string // nil: data_lost
	}{
		{"n,s\n1,a\n", "n,s\n1,a\n2,b\n", []string{`{"n":2,"s":"b"}`}},
		{"n,s\r\n1,a", "n,s\r\n1,a\r\n2,b", []string{`{"n":2,"s":"b"}`}},
		{"s,n\na,12", "s,n\na,12345\nb,2\n", nil},
		{"n,s\n1,a\n", "n,s\n3,c\n2,b\n", nil},
		{"n,s\n1,a\n", "n,s\n2,b\n", nil},
		{"n,s\n1,abc\n", "n,s\n1,a\n", nil},
	} {
		for _, later := range []int{0, maxRecentFiles + 1} {
			cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond}
			path := write(t, filepath.Join(cfg.Path, "a.csv"), c.first)
			for i := range later {
				write(t, filepath.Join(cfg.Path, fmt.Sprint("b", i)), "n,s\n0,x\n")
			}
			f := databasetest.Follow(t, sourceOf(t, "csv", cfg), nil)
			for f.Take(1 + later); !f.Last.Drained; {
				f.Changes()
			}
			restart := func() {
				at, err := f.Reader.(*lane).Keep(f.Position())
				if err != nil {
					t.Fatal(err)
				}
				f = databasetest.Follow(t, sourceOf(t, "csv", cfg), at)
			}
			write(t, path, c.then)
			restart()
			fetch, err := f.Next(t.Context())
			if got := databasetest.Lines(fetch.Batch); !slices.Equal(got, c.want) || errors.As(err, new(*connector.DataLost)) != (c.want == nil) {
				t.Errorf("%q after %d files: got %v, %v; want %v", c.then, later, got, err, c.want)
			}
			for i := 0; i < 2 && err == nil; i++ {
				restart()
				if fetch, err := f.Next(t.Context()); err != nil || fetch.Batch != nil || !fetch.Drained {
					t.Errorf("%q after %d files and a restart: got %+v, %v", c.then, later, fetch, err)
				}
			}
		}
	}
}

func TestAFileThatEndsWithinALineWaitsLonger(t *testing.T) {
	cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond, Settle: time.Hour}
	for name, text := range map[string]string{"complete": "1,a\n", "paused": "1,a\n2,", "old": "1,a"} {
		age := 2 * time.Hour
		if name == "old" {
			age *= unfinishedLineFactor
		}
		if err := os.Chtimes(write(t, filepath.Join(cfg.Path, name), text), time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	found, err := sourceOf(t, "csv", cfg).find(t.Context(), "", anyName, maxFound)
	if want := []string{cfg.Path + "/complete", cfg.Path + "/old"}; err != nil || !slices.Equal(found.names, want) {
		t.Errorf("got %v, %v; want %v", found.names, err, want)
	}
}

func TestALateFileDoesNotReplaceNewerChanges(t *testing.T) {
	cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond, Keyed: true}
	write(t, filepath.Join(cfg.Path, "b.json"), jsonLines(0, 1))
	f := databasetest.Follow(t, sourceOf(t, "json", cfg), nil)
	for f.Take(1); !f.Last.Drained; {
		f.Changes()
	}
	write(t, filepath.Join(cfg.Path, "a.json"), jsonLines(0, 1))
	if _, err := f.Next(f.Ctx); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("got %v, want data_lost", err)
	}
}
