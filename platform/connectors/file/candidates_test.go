package file

import (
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
)

func TestOrderedAndKeyedSourcesWaitForAnIncompleteFile(t *testing.T) {
	testWaiting(t, SourceConfig{Watch: time.Millisecond, InOrder: true})
	testWaiting(t, SourceConfig{Watch: time.Millisecond, Keyed: true})
}

func testWaiting(t *testing.T, cfg SourceConfig) {
	t.Helper()
	for name, text := range map[string]string{"2.json": "", "2.json.tmp": jsonLines(1, 2)} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "1.json"), jsonLines(0, 1))
		write(t, filepath.Join(dir, name), text)
		write(t, filepath.Join(dir, "3.json"), jsonLines(2, 3))
		cfg.Path = dir
		s := sourceOf(t, "json", cfg)
		before, _, at := readSome(t, s, laneID(0, 1), nil, 10)
		write(t, filepath.Join(dir, name), jsonLines(1, 2))
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(dir, "2.json")); err != nil {
			t.Fatal(err)
		}
		if after, _, _ := readSome(t, s, laneID(0, 1), at, 10); len(before) != 1 || len(after) != 2 {
			t.Errorf("%s: read %q, and then %q", name, before, after)
		}
	}
}

func TestOrderedNamesStartWithTheLowestOfALargeBacklog(t *testing.T) {
	dir := t.TempDir()
	for i := range 40 {
		write(t, filepath.Join(dir, fmt.Sprintf("%02d.json", i*7%40)), jsonLines(0, 1))
	}
	s := sourceOf(t, "json", SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: true})
	found, err := s.find(t.Context(), "", anyName, 2)
	if want := []string{filepath.Join(dir, "00.json"), filepath.Join(dir, "01.json")}; err != nil || !slices.Equal(found.names, want) {
		t.Errorf("found %q, %v; want %q", found.names, err, want)
	}
}

func TestAReplayKeepsTheOrderOfFilesAndReportsMissingOnes(t *testing.T) {
	for inOrder, names := range map[bool][]string{false: {"z.json", "m.json", "a.json"}, true: {"a.json", "m.json", "z.json"}} {
		dir, id := t.TempDir(), laneID(0, 1)
		cfg := SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: inOrder}
		var at connector.Position
		for i, name := range names {
			write(t, filepath.Join(dir, name), jsonLines(i, i+1))
			_, _, at = readSome(t, sourceOf(t, "json", cfg), id, at, 10)
		}
		if err := os.Remove(filepath.Join(dir, "m.json")); err != nil {
			t.Fatal(err)
		}
		rows, f := replayLane(t, sourceOf(t, "json", cfg), at)
		if !slices.Equal(rows, []int64{0, 2}) || (f.Skipped == nil) != inOrder || (f.Warning != "") != inOrder {
			t.Errorf("ordered names %t: rows %v, skipped %v, warning %q", inOrder, rows, f.Skipped, f.Warning)
		}
	}
}

func TestAKeyedDirectoryResumesByNameAndDetectsDeletedFiles(t *testing.T) {
	dir := t.TempDir()
	first := write(t, filepath.Join(dir, "1.json"), jsonLines(0, 1))
	write(t, filepath.Join(dir, "2.json"), jsonLines(1, 2))
	list := func() *Source {
		s := sourceOf(t, "json", SourceConfig{Path: dir, Keyed: true})
		if splits, err := s.Splits(t.Context()); err != nil || len(splits) != 1 {
			t.Fatalf("splits %v, error %v", splits, err)
		}
		return s
	}
	read := func(after connector.Position) (rows []int64, at connector.Position) {
		r, err := list().Open(t.Context(), connector.Split{ID: sequenceID}, after)
		for f := (connector.Fetch{}); err == nil; {
			if f, err = r.Next(t.Context()); f.Batch != nil {
				rows, at = append(rows, f.Batch.Columns[0].IntAt(0)), f.After
				f.Batch.Release()
			}
		}
		if !connector.AtEnd(err) {
			t.Fatal(err)
		}
		return rows, at
	}
	before, at := read(nil)
	write(t, filepath.Join(dir, "3.json"), jsonLines(2, 3))
	if after, _ := read(at); !slices.Equal(before, []int64{0, 1}) || !slices.Equal(after, []int64{2}) {
		t.Errorf("read %v, and then %v", before, after)
	}
	check := func() error {
		return list().CheckHistory(t.Context(), map[string]connector.Position{sequenceID: at}, map[string]bool{sequenceID: true})
	}
	if err := errors.Join(check(), os.Remove(first)); err != nil {
		t.Fatal(err)
	}
	if err := check(); !errors.As(err, new(*connector.HistoryError)) {
		t.Errorf("after a file was deleted: %v", err)
	}
}

func TestAReplayWarnsOnlyIfAFileWasReplaced(t *testing.T) {
	dir, id := t.TempDir(), laneID(0, 1)
	cfg := SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: true}
	write(t, filepath.Join(dir, "a.json"), jsonLines(0, 1))
	_, _, at := readSome(t, sourceOf(t, "json", cfg), id, nil, 10)
	write(t, filepath.Join(dir, "0.json"), "") // the replay must not wait for it
	for _, replaced := range []bool{false, true} {
		if replaced {
			write(t, filepath.Join(dir, "a.json"), jsonLines(10, 11))
		}
		if _, last := replayLane(t, sourceOf(t, "json", cfg), at); (last.Warning != "") != replaced {
			t.Errorf("replaced: %t, warning %q", replaced, last.Warning)
		}
	}
}

func TestAReplayIncludesAFileThatIsStillOpen(t *testing.T) {
	for _, inOrder := range []bool{false, true} {
		dir := t.TempDir()
		cfg := SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: inOrder}
		for i := range 3 {
			write(t, filepath.Join(dir, fmt.Sprintf("%d.json", i)), jsonLines(i, i+1))
		}
		_, _, at := readSome(t, sourceOf(t, "json", cfg), laneID(0, 1), nil, 2)
		rows, last := replayLane(t, sourceOf(t, "json", cfg), at)
		if !slices.Equal(rows, []int64{0, 1}) || last.Hold != connector.PastHold || last.Skipped != nil || last.Warning != "" {
			t.Errorf("ordered names %t: rows %v, last fetch %+v", inOrder, rows, last)
		}
	}
}

// replayLane reads the only lane of a source from its start to a position.
func replayLane(t *testing.T, s *Source, until connector.Position) (rows []int64, last connector.Fetch) {
	t.Helper()
	s.Replay(map[string]connector.Position{laneID(0, 1): until}, nil, false)
	r, err := s.Open(t.Context(), connector.Split{ID: laneID(0, 1)}, nil)
	for err == nil && last.Hold == connector.BeforeHold {
		if last, err = r.Next(t.Context()); last.Batch != nil {
			rows = append(rows, last.Batch.Columns[0].IntAt(0))
			last.Batch.Release()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return rows, last
}

func TestAFileWaitsForANewerOneWithALowerNameButNotForever(t *testing.T) {
	var o overtaking
	for _, step := range []struct {
		second         int64
		recent         string
		complete, want []string
	}{
		{0, "b", []string{"a", "c"}, []string{"a"}},
		{3, "b", []string{"c", "d"}, nil},
		{4, "b", []string{"c", "d"}, []string{"c"}},
		{5, "", []string{"b", "d"}, []string{"b", "d"}},
	} {
		c := candidates{cfg: &SourceConfig{Settle: 2 * time.Second}, names: step.complete, recent: step.recent}
		if o.restrict(&c, time.Unix(step.second, 0)); !slices.Equal(c.names, step.want) || c.withheld != (len(step.want) < len(step.complete)) {
			t.Errorf("second %d: read %q, withheld %t; want %q", step.second, c.names, c.withheld, step.want)
		}
	}
}

func TestAFileThatGrowsIsReadAgainWithOrderedNames(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "a.json"), jsonLines(0, 1))
	f := databasetest.Follow(t, sourceOf(t, "json", SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: true}), nil)
	for f.Take(1); !f.Last.Drained; {
		f.Changes()
	}
	write(t, filepath.Join(dir, "a.json"), jsonLines(0, 2))
	databasetest.Same(t, f.Take(1), []string{`+{"n":1,"s":"v1"}`})
}

func TestOrderedNamesResumeAfterANameThatIsNotUTF8(t *testing.T) {
	dir := t.TempDir()
	cfg := SourceConfig{Path: dir, Watch: time.Millisecond, InOrder: true}
	if err := os.WriteFile(filepath.Join(dir, "caf\xe9-1.json"), []byte(jsonLines(0, 1)), 0o600); err != nil {
		t.Skipf("the file system rejects the name: %v", err)
	}
	_, _, at := readSome(t, sourceOf(t, "json", cfg), laneID(0, 1), nil, 10)
	write(t, filepath.Join(dir, "caf\xe9-2.json"), jsonLines(1, 2))
	if rows, _, _ := readSome(t, sourceOf(t, "json", cfg), laneID(0, 1), at, 10); len(rows) != 1 {
		t.Errorf("read %q after the restart", rows)
	}
}

func TestALinkThatLeavesAWatchedDirectoryIsReported(t *testing.T) {
	for _, c := range []struct {
		target, pattern string
		warns           bool
	}{{t.TempDir(), "", true}, {t.TempDir(), "/*/*.json", true}, {t.TempDir(), "/d*/*.json", false}, {"day", "", false}, {"missing", "", false}} {
		dir := t.TempDir()
		if err := errors.Join(os.Mkdir(filepath.Join(dir, "day"), 0o700), os.Symlink(c.target, filepath.Join(dir, "latest"))); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, "day", "a.json"), jsonLines(0, 1))
		f := databasetest.Follow(t, sourceOf(t, "json", SourceConfig{Path: dir + c.pattern, Watch: time.Millisecond, SkipLoss: true}), nil)
		if f.Take(1); strings.Contains(f.Warning, "latest is a symbolic link") != c.warns {
			t.Errorf("%+v: got the warning %q", c, f.Warning)
		}
		f = databasetest.Follow(t, sourceOf(t, "json", SourceConfig{Path: dir + c.pattern, Watch: time.Millisecond}), nil)
		fetch, err := f.Next(f.Ctx)
		if databasetest.Changes(fetch.Batch); errors.As(err, new(*connector.DataLost)) != c.warns {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}
