package file

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// place is where a test puts files.
type place struct {
	put    func(name, text string)
	source func(SourceConfig) *Source
}

func places(t *testing.T) map[string]place {
	dir, server := t.TempDir(), s3test.New(t)
	files := filesOf(t, server, s3test.Secret, nil)
	return map[string]place{
		"disk": {
			func(name, text string) {
				path := filepath.Join(dir, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				write(t, path, text)
			},
			func(cfg SourceConfig) *Source {
				cfg.Path = dir
				return sourceOf(t, "json", cfg)
			},
		},
		"bucket": {
			func(name, text string) {
				name = strings.TrimSuffix(name, ".gz")
				if err := files.Create(t.Context(), "in/"+name, []byte(text)); err != nil {
					t.Fatal(err)
				}
			},
			func(cfg SourceConfig) *Source {
				cfg.Path, cfg.Bucket = "in", files
				return sourceOf(t, "json", cfg)
			},
		},
	}
}

// readSome reads a lane until it is drained or for a number of fetches, and returns the position that a checkpoint would store.
func readSome(t *testing.T, s *Source, id string, after connector.Position, fetches int) (rows []string, rejected []connector.Rejected, at connector.Position) {
	t.Helper()
	r, err := s.Open(t.Context(), connector.Split{ID: id}, after)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	at = r.Position()
	for range fetches {
		f, err := r.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if f.Batch != nil {
			for i := range f.Batch.Len() {
				rows = append(rows, fmt.Sprintf("%d=%s", f.Batch.Columns[0].IntAt(i), strings.Clone(f.Batch.Columns[1].StringAt(i))))
			}
			f.Batch.Release()
		}
		rejected = append(rejected, f.Rejected...)
		if at = f.After; f.Drained {
			break
		}
	}
	if at, err = connector.ReaderHooksOf(r).Keep(at); err != nil {
		t.Fatal(err)
	}
	return rows, rejected, at
}

// Files arrive while any number of tasks read the directory, and their processes are killed at arbitrary times.
func TestEachFileIsReadOnceWhateverHappensToItsReaders(t *testing.T) {
	seed := testseed.Next(t)
	for name, where := range places(t) {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var committed []string
			positions := map[string]connector.Position{}
			next := 0
			for round := range 30 {
				for range random.IntN(4) {
					rows := 1 + random.IntN(5)
					if round == 3 {
						rows = 2*connector.MaxBatchRows + 100 // read in several fetches
					}
					file := fmt.Sprintf("%02d/%d.jsonl", random.IntN(3), random.Uint32())
					if random.IntN(3) == 0 {
						file += ".gz"
					}
					where.put(file, jsonLines(next, next+rows))
					next += rows
				}
				where.put(fmt.Sprintf(".hidden-%d", round), "no row")
				s := where.source(SourceConfig{Watch: time.Millisecond, Lanes: 1 + round/10})
				splits, err := s.Splits(t.Context())
				if err != nil || len(splits) != 1+round/10 {
					t.Fatal(splits, err)
				}
				positions = s.Settle(t.Context(), positions)
				for _, split := range splits {
					rows, rejected, at := readSome(t, s, split.ID, positions[split.ID], 1+random.IntN(4))
					if len(rejected) > 0 {
						t.Fatal(rejected[0].Reason)
					}
					if random.IntN(3) > 0 { // otherwise it is killed before its checkpoint
						committed, positions[split.ID] = append(committed, rows...), at
					}
				}
			}
			s := where.source(SourceConfig{Watch: time.Millisecond, Lanes: 2})
			positions = s.Settle(t.Context(), positions)
			for _, id := range []string{laneID(0, 2), laneID(1, 2)} {
				rows, _, _ := readSome(t, s, id, positions[id], 1000)
				committed = append(committed, rows...)
			}
			want := wantRows(0, next)
			slices.Sort(want)
			if slices.Sort(committed); !slices.Equal(committed, want) {
				t.Errorf("%d rows, want %d", len(committed), len(want))
			}
		})
	}
}

func TestAnUnreadableFileDoesNotAffectOthers(t *testing.T) {
	for name, where := range places(t) {
		where.put("a.jsonl", jsonLines(0, 2))
		where.put("b.jsonl", "\x1f\x8b no gzip")
		where.put("c.jsonl", jsonLines(2, 4))
		s := where.source(SourceConfig{Watch: time.Hour})
		rows, rejected, at := readSome(t, s, laneID(0, 1), nil, 100)
		if !slices.Equal(rows, wantRows(0, 4)) || len(rejected) != 1 || !strings.HasSuffix(rejected[0].Position, "b.jsonl") || !strings.Contains(rejected[0].Reason, "corrupt") {
			t.Errorf("%s: %v %v", name, rows, rejected)
		}
		if rows, rejected, _ := readSome(t, s, laneID(0, 1), at, 100); len(rows)+len(rejected) > 0 {
			t.Errorf("%s: again %v %v", name, rows, rejected)
		}
	}
}

func TestOrderedNamesStoreNoListOfNames(t *testing.T) {
	for name, where := range places(t) {
		var at connector.Position
		var all []string
		for i := range 5 {
			where.put(fmt.Sprintf("2026-01-%02d/x.jsonl", i), jsonLines(i, i+1))
			rows, _, to := readSome(t, where.source(SourceConfig{Watch: time.Hour, InOrder: true}), laneID(0, 1), at, 100)
			all, at = append(all, rows...), to
		}
		if !slices.Equal(all, wantRows(0, 5)) || !strings.Contains(string(at), `2026-01-04/x.jsonl"`) || strings.Contains(string(at), "files") {
			t.Errorf("%s: %v, %s", name, all, at)
		}
	}
}

func TestAFileThatIsStillBeingWrittenIsNotRead(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/young.jsonl", jsonLines(0, 1))
	old := write(t, dir+"/old.jsonl", jsonLines(1, 2))
	if err := os.Chtimes(old, time.Time{}, time.Now().Add(-2*time.Hour)); err != nil {
		t.Fatal(err)
	}
	s := sourceOf(t, "json", SourceConfig{Path: dir, Watch: time.Hour, Settle: time.Hour})
	if rows, _, _ := readSome(t, s, laneID(0, 1), nil, 100); !slices.Equal(rows, wantRows(1, 2)) {
		t.Errorf("%v", rows)
	}
}

func TestAFileWithATemporaryNameIsReadOnlyAfterItIsRenamedOrAbandoned(t *testing.T) {
	dir := t.TempDir()
	upload, final := write(t, dir+"/a.jsonl.part", jsonLines(0, 1)), write(t, dir+"/b.tmp", jsonLines(1, 2))
	if err := os.Chtimes(final, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	s := sourceOf(t, "json", SourceConfig{Path: dir, Watch: time.Hour})
	rows, _, at := readSome(t, s, laneID(0, 1), nil, 100)
	if !slices.Equal(rows, wantRows(1, 2)) {
		t.Errorf("before the rename: got %v, want the row of b.tmp", rows)
	}
	if err := os.Rename(upload, dir+"/a.jsonl"); err != nil {
		t.Fatal(err)
	}
	if rows, _, _ := readSome(t, s, laneID(0, 1), at, 100); !slices.Equal(rows, wantRows(0, 1)) {
		t.Errorf("after the rename: got %v, want the row of a.jsonl", rows)
	}
}

func TestAnEmptyFileIsReadOnceItHasContent(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/a.jsonl", "")
	s := sourceOf(t, "json", SourceConfig{Path: dir, Watch: time.Hour})
	_, _, at := readSome(t, s, laneID(0, 1), nil, 100)
	write(t, dir+"/a.jsonl", jsonLines(0, 2))
	if rows, _, _ := readSome(t, s, laneID(0, 1), at, 100); !slices.Equal(rows, wantRows(0, 2)) {
		t.Errorf("got %v, want the two rows", rows)
	}
}

func TestAMissingDirectoryIsReported(t *testing.T) {
	_, err := sourceOf(t, "json", SourceConfig{Path: t.TempDir() + "/none", Watch: time.Second}).Splits(t.Context())
	if err == nil || !strings.Contains(err.Error(), "the watched directory") {
		t.Error(err)
	}
}

func TestAnIdleSourceDetectsNewFiles(t *testing.T) {
	for name, where := range places(t) {
		where.put("a.jsonl", jsonLines(0, 2))
		s := where.source(SourceConfig{Watch: time.Nanosecond, Lanes: 2})
		at := map[string]connector.Position{}
		for _, id := range []string{laneID(0, 2), laneID(1, 2)} {
			_, _, at[id] = readSome(t, s, id, nil, 100)
		}
		left, err := NewIdleSource(t.Context(), SourceConfig{Path: s.cfg.Path, Bucket: s.cfg.Bucket, Watch: time.Nanosecond, Lanes: 2}, at)
		if err != nil {
			t.Fatal(err)
		}
		want := func(want bool) {
			t.Helper()
			if news, err := left.News(t.Context()); err != nil || news != want {
				t.Errorf("%s: news %t, %v, want %t", name, news, err, want)
			}
		}
		want(false)
		where.put(".b.jsonl", jsonLines(2, 3))
		want(false)
		where.put("b.jsonl", jsonLines(2, 3))
		want(true)
		if left, err = NewIdleSource(t.Context(), left.source.cfg, map[string]connector.Position{laneID(0, 2): at[laneID(0, 2)]}); err != nil {
			t.Fatal(err)
		}
		want(true) // a lane that has never been read
	}
}
