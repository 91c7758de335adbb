package file

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// readSplits reads every split until it ends, is held, or has no new files. It returns the first column of the rows.
func readSplits(t *testing.T, s *Source, after map[string]connector.Position) (rows []int64, at map[string]connector.Position, ended map[string]bool, _ error) {
	t.Helper()
	splits, err := s.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	at, ended = map[string]connector.Position{}, map[string]bool{}
	for _, split := range splits {
		if s.replay.active && s.replay.read[split.ID] == nil {
			continue
		}
		r, err := s.Open(t.Context(), split, after[split.ID])
		if err != nil {
			return nil, nil, nil, err
		}
		defer r.Close()
		for f := (connector.Fetch{}); err == nil && f.Hold == connector.BeforeHold && (s.cfg.Watch == 0 || !f.Drained); {
			if f, err = r.Next(t.Context()); err == nil {
				at[split.ID] = f.After
			}
			if f.Batch != nil {
				rows = append(rows, f.Batch.Columns[0].IntAt(0))
				f.Batch.Release()
			}
		}
		ended[split.ID] = connector.AtEnd(err)
		if l, ok := r.(*lane); ok && err == nil {
			at[split.ID], err = l.Keep(at[split.ID])
		}
		if err != nil && !ended[split.ID] {
			return nil, nil, nil, err
		}
	}
	return rows, at, ended, nil
}

func checkHistory(t *testing.T, cfg SourceConfig, at map[string]connector.Position, ended map[string]bool) error {
	t.Helper()
	s := sourceOf(t, "json", cfg)
	if _, err := s.Splits(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s.CheckHistory(t.Context(), at, ended)
}

func isHistoryError(err error) bool { return errors.As(err, new(*connector.HistoryError)) }

// writeAt writes a file with the given modification time, in seconds.
func writeAt(t *testing.T, path, content string, second int64) {
	t.Helper()
	if err := os.Chtimes(write(t, path, content), time.Time{}, time.Unix(second, 0)); err != nil {
		t.Fatal(err)
	}
}

func TestTheHistoryCheckAndAReplayDetectChangedFiles(t *testing.T) {
	large := jsonLines(1, 2) + strings.Repeat(" ", maxChecksumBytes)
	for mode, cfg := range map[string]SourceConfig{
		"unwatched": {}, "keyed": {Keyed: true},
		"watched": {Watch: time.Millisecond, Lanes: 2}, "ordered": {Watch: time.Millisecond, InOrder: true},
	} {
		for _, c := range []struct {
			edit, name, before, after string
			second                    int64
			changed                   bool
		}{
			{"same size and time", "1.json", jsonLines(1, 2), jsonLines(7, 8), 1, true},
			{"compressed", "1.json.gz", jsonLines(1, 2), jsonLines(7, 8), 1, true},
			{"last file", "3.json", jsonLines(1, 2), jsonLines(7, 8), 1, true},
			{"appended", "1.json", jsonLines(1, 2), jsonLines(1, 3), 1, true},
			{"touched", "1.json", jsonLines(1, 2), jsonLines(1, 2), 2, false},
			{"no rows", "3.json", "\n", "\n", 1, false},
			{"large", "1.json", large, strings.Replace(large, "1", "7", 1), 2, true},
			{"large and unchanged", "1.json", large, large, 1, false},
		} {
			t.Run(mode+"/"+c.edit, func(t *testing.T) {
				cfg.Path = t.TempDir()
				writeAt(t, filepath.Join(cfg.Path, c.name), c.before, 1)
				writeAt(t, filepath.Join(cfg.Path, "2.json"), jsonLines(2, 3), 1)
				want, at, ended, err := readSplits(t, sourceOf(t, "json", cfg), nil)
				if err != nil {
					t.Fatal(err)
				}
				writeAt(t, filepath.Join(cfg.Path, c.name), c.after, c.second)
				writeAt(t, filepath.Join(cfg.Path, "9.json"), jsonLines(9, 10), 1) // the replay must not read it
				if err := checkHistory(t, cfg, at, ended); isHistoryError(err) != c.changed || !c.changed && err != nil {
					t.Errorf("the history check returned %v", err)
				}
				s := sourceOf(t, "json", cfg)
				s.Replay(at, ended, true)
				if got, _, _, err := readSplits(t, s, nil); isHistoryError(err) != c.changed || !c.changed && !slices.Equal(got, want) {
					t.Errorf("the replay returned %v, %v; the first reader returned %v", got, err, want)
				}
			})
		}
	}
}

func TestAChangeIsDetectedAfterTheNumberOfLanesHasChanged(t *testing.T) {
	cfg := SourceConfig{Path: t.TempDir(), Watch: time.Millisecond, Lanes: 2}
	for i, name := range []string{"a", "b", "c", "d"} {
		write(t, filepath.Join(cfg.Path, name), jsonLines(i, i+1))
	}
	_, at, _, err := readSplits(t, sourceOf(t, "json", cfg), nil)
	cfg.Lanes = 3
	s := sourceOf(t, "json", cfg)
	at = s.Settle(t.Context(), at)
	s.Replay(at, nil, true)
	_, _, _, replayErr := readSplits(t, s, nil)
	if err := errors.Join(err, replayErr, checkHistory(t, cfg, at, nil)); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(cfg.Path, "c"), jsonLines(7, 8))
	if err := checkHistory(t, cfg, at, nil); !isHistoryError(err) {
		t.Errorf("the history check returned %v", err)
	}
}

func TestPositionsWithoutAVersionKeepWorking(t *testing.T) {
	name := write(t, filepath.Join(t.TempDir(), "a.json"), jsonLines(1, 3))
	cfg := SourceConfig{Path: name}
	first := map[string]connector.Position{name: connector.Position(`{"offset":17,"line":1}`)}
	rows, at, ended, err := readSplits(t, sourceOf(t, "json", cfg), maps.Clone(first))
	if err = errors.Join(err, checkHistory(t, cfg, at, ended)); err != nil || !slices.Equal(rows, []int64{2}) {
		t.Fatalf("got %v, %v", rows, err)
	}
	if err := checkHistory(t, cfg, first, ended); !isHistoryError(err) {
		t.Errorf("for a file that has grown, the history check returned %v", err)
	}
}

func TestAModificationTimeThatAQueryReadsIsPartOfTheVersion(t *testing.T) {
	s := &Source{cfg: SourceConfig{Metadata: []Metadata{MetaTime}}}
	if !s.differ(&version{Stamp: 1}, &version{Stamp: 2}) {
		t.Error("a new modification time is not a change")
	}
}

func TestBeyondItsLimitTheHistoryCheckComparesStamps(t *testing.T) {
	c := historyCheck{Source: sourceOf(t, "json", SourceConfig{Path: t.TempDir()}), hashed: maxCheckedBytes}
	if stamps := map[string]uint64{"a": 1, "b": 2}; !c.matches(stamps, &version{Stamp: 3}) || c.matches(stamps, &version{Stamp: 4}) {
		t.Error("the sum of the stamps does not decide")
	}
}
