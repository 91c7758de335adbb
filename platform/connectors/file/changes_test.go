package file

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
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
			var err error
			if at, err = f.Reader.(*lane).Keep(f.Position()); err != nil || gaps != want {
				t.Errorf("%s, after %s: got %d gaps and %v, want %d", name, after, gaps, err, want)
			}
		}
		for i := range manyFiles + 5 {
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
		for _, later := range []int{0, manyFiles + 1} {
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

func TestAnyReplacedObjectIsReported(t *testing.T) {
	files := minioBucket(t)
	put := func(i int, text string) {
		key := fmt.Sprintf("in/%02d.json", i)
		if err := errors.Join(files.Remove(t.Context(), key), files.Create(t.Context(), key, []byte(text))); err != nil {
			t.Fatal(err)
		}
	}
	var at connector.Position
	check := func(after string, want int) {
		t.Helper()
		var gaps []string
		var err error
		at, gaps, err = drainLane(t, sourceOf(t, "json", SourceConfig{Path: "in", Bucket: files, Watch: time.Hour, SkipLoss: true}), at)
		if err != nil || len(gaps) != want {
			t.Fatalf("after %s: got %q, %v; want %d gaps", after, gaps, err, want)
		}
	}
	const last = manyFiles + 5
	for i := range last + 1 {
		put(i, jsonLines(0, 1))
	}
	check("new files", 0)
	put(0, jsonLines(0, 1))
	put(last, jsonLines(0, 1))
	if err := files.Remove(t.Context(), "in/02.json"); err != nil {
		t.Fatal(err)
	}
	check("repeated uploads and a deletion", 0)
	put(1, jsonLines(1, 2))
	put(last, jsonLines(1, 2))
	check("replacements of the same size", 2)
	check("no change", 0)
}

func TestAnyChangeOfALocalFileIsReported(t *testing.T) {
	padding := strings.Repeat(`{"n":0,"s":"`+strings.Repeat("x", 1024)+`"}`+"\n", maxChecksumBytes/2048)
	grown := padding + jsonLines(1, 2) + padding + jsonLines(2, 3)
	edited := strings.Replace(grown, jsonLines(1, 2), jsonLines(7, 8), 1)
	for text, changed := range map[string]bool{grown: false, grown + jsonLines(3, 4): false, edited: true, edited + jsonLines(3, 4): true} {
		cfg, at := SourceConfig{Path: t.TempDir(), Watch: time.Hour}, map[string]connector.Position{}
		var err error
		for i, contents := range []string{strings.TrimSuffix(grown, jsonLines(2, 3)), grown, text} {
			writeAt(t, filepath.Join(cfg.Path, "a"), contents, 1)
			if _, err = drainLanes(t, sourceOf(t, "json", cfg), at); err != nil && i < 2 {
				t.Fatal(err)
			}
		}
		if isDataLost(err) != changed || !changed && err != nil {
			t.Errorf("%d bytes: got %v, want data_lost: %t", len(text), err, changed)
		}
	}
}

// Only an older file has metadata that makes a sweep skip its contents.
func TestAReplacementWithTheSameSizeAndTimeIsReported(t *testing.T) {
	t.Parallel()
	cfg, at := SourceConfig{Path: t.TempDir(), Watch: time.Hour}, map[string]connector.Position{}
	for i := range 2 {
		writeAt(t, filepath.Join(cfg.Path, "a"), jsonLines(i, i+1), 1)
		time.Sleep(clockResolution)
		if _, err := drainLanes(t, sourceOf(t, "json", cfg), at); isDataLost(err) != (i == 1) {
			t.Errorf("version %d: got %v", i, err)
		}
	}
}

func TestTheFilesOfAPositionWithoutALedgerAreChecked(t *testing.T) {
	d := &directory{T: t, path: t.TempDir()}
	name := d.path + "/a"
	for _, stored := range []lanePosition{
		{Files: binary.LittleEndian.AppendUint64(nil, digestOf(name))},
		{After: name, Recent: []recentFile{{Name: name, Size: int64(len(jsonLines(0, 1)))}}},
	} {
		cfg, at := SourceConfig{Path: d.path, Watch: time.Hour, InOrder: stored.After != ""}, map[string]connector.Position{laneID(0, 1): stored.encode()}
		for i := range 2 {
			d.write("a", jsonLines(i, i+1))
			if rows, err := drainLanes(t, sourceOf(t, "json", cfg), at); rows > 0 || isDataLost(err) != (i == 1) {
				t.Errorf("%+v, version %d: got %d rows and %v", stored, i, rows, err)
			}
		}
	}
}

func TestAFileThatIsReplacedWhileItIsReadAddsNoRows(t *testing.T) {
	const rows = 2 * connector.MaxBatchRows
	for name, p := range places(t) {
		cfg := SourceConfig{Watch: time.Hour}
		p.put("a.json", jsonLines(0, rows))
		_, _, after := readSome(t, p.source(cfg), laneID(0, 1), nil, 1)
		if files, ok := p.source(cfg).cfg.Bucket.(*bucket.Files); ok {
			removeFiles(t, files, "in/a.json")
		}
		p.put("a.json", jsonLines(1, rows+1))
		at := map[string]connector.Position{laneID(0, 1): after}
		for _, skip := range []bool{false, true, false} {
			fails := !skip && string(at[laneID(0, 1)]) == string(after)
			cfg.SkipLoss = skip
			if got, err := drainLanes(t, p.source(cfg), at); got > 0 || isDataLost(err) != fails {
				t.Errorf("%s, skipping %t: got %d rows and %v", name, skip, got, err)
			}
		}
	}
}
