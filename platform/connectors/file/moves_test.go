package file

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// manyFiles is the number of files that tests add to make the earlier ones old.
const manyFiles = 33

// directory changes files as common tools do. Each write has a later modification time.
type directory struct {
	*testing.T
	path  string
	clock int64
}

func (d *directory) must(err error) {
	if d.Helper(); err != nil {
		d.Fatal(err)
	}
}

func (d *directory) text(name string) string {
	text, _ := os.ReadFile(filepath.Join(d.path, name)) // a missing file is empty
	return string(text)
}

func (d *directory) write(name, text string) {
	d.clock += 10
	d.must(os.WriteFile(filepath.Join(d.path, name), []byte(text), 0o644))
	d.must(os.Chtimes(filepath.Join(d.path, name), time.Time{}, time.Unix(d.clock, 0)))
}

func (d *directory) move(from, to string) {
	d.must(os.MkdirAll(filepath.Dir(filepath.Join(d.path, to)), 0o755))
	d.must(os.Rename(filepath.Join(d.path, from), filepath.Join(d.path, to)))
}

func (d *directory) compress(name string, c Compression) {
	from := filepath.Join(d.path, name)
	info, err := os.Stat(from)
	d.must(err)
	packed, err := c.pack([]byte(d.text(name)))
	d.must(errors.Join(err, os.WriteFile(from+c.suffix(), packed, 0o644), os.Chtimes(from+c.suffix(), time.Time{}, info.ModTime()), os.Remove(from)))
}

func TestMovedFilesAreReadOnce(t *testing.T) {
	for range 20 {
		random := rand.New(rand.NewPCG(testseed.Next(t), 0))
		d := &directory{T: t, path: t.TempDir()}
		var got, want, files, steps []string
		var at connector.Position
		next, rotated := 1000, 0
		lines := func() string {
			from := next
			next += 1 + random.IntN(2) // files often have the same size
			want = append(want, wantRows(from, next)...)
			return jsonLines(from, next)
		}
		d.write("log.json", lines())
		for round := range 25 {
			rows, rejected, after := readSome(t, sourceOf(t, "json", SourceConfig{Path: d.path, Watch: time.Millisecond}), laneID(0, 1), at, 1000)
			got, at = append(got, rows...), after
			if slices.Sort(got); len(rejected) > 0 || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Fatalf("after %v: got %d rows and %v, want %d rows", steps, len(got), rejected, len(want))
			}
			step := []string{"add", "suffix", "subdirectory", "rename", "compress", "copy", "again", "create", "copytruncate"}[random.IntN(9)]
			if len(files) == 0 {
				step = "add"
			}
			steps = append(steps, step)
			switch step {
			case "add":
				for i := range []int{2, manyFiles}[random.IntN(2)] {
					files = append(files, fmt.Sprintf("%d-%d.json", round, i))
					d.write(files[len(files)-1], lines())
				}
				continue
			case "create", "copytruncate":
				if d.text("log.json") == "" || random.IntN(2) == 0 {
					d.write("log.json", d.text("log.json")+lines())
				}
				for i := min(rotated, 2); i > 0; i-- {
					d.move(fmt.Sprint("log.json.", i), fmt.Sprint("log.json.", i+1))
				}
				if rotated++; step == "create" {
					d.move("log.json", "log.json.1")
				} else {
					d.write("log.json.1", d.text("log.json"))
				}
				if d.write("log.json", ""); random.IntN(2) == 0 {
					d.write("log.json", lines())
				}
				continue
			}
			i := random.IntN(len(files))
			name := files[i]
			files = slices.Delete(files, i, i+1)
			switch step {
			case "copy", "again": // a distinct file with equal contents
				text := d.text(name)
				if step == "again" {
					d.must(os.Remove(filepath.Join(d.path, name)))
				}
				d.write("equal-"+name, text)
				var first int
				_, err := fmt.Sscanf(text, `{"n":%d`, &first)
				d.must(err)
				want = append(want, wantRows(first, first+len(text)/len(jsonLines(first, first+1)))...)
				continue
			case "rename":
				d.move(name, "other-"+name)
				continue
			}
			if random.IntN(2) == 0 {
				d.write(name, d.text(name)+lines())
			}
			switch step {
			case "suffix":
				d.move(name, name+".done")
			case "subdirectory":
				d.move(name, "processed/"+name)
			case "compress":
				d.compress(name, []Compression{Gzip, Zstd}[random.IntN(2)])
			}
		}
	}
}

func TestAFileMovesWhileItIsRead(t *testing.T) {
	const rows = 2*connector.MaxBatchRows + 1
	d := &directory{T: t, path: t.TempDir()}
	s := sourceOf(t, "json", SourceConfig{Path: d.path, Watch: time.Millisecond})
	d.write("a.json", jsonLines(0, rows))
	first, _, at := readSome(t, s, laneID(0, 1), nil, 1)
	d.compress("a.json", Gzip)
	rest, rejected, _ := readSome(t, s, laneID(0, 1), at, 100)
	if !slices.Equal(append(first, rest...), wantRows(0, rows)) || len(rejected) > 0 {
		t.Errorf("got %d and %d rows and %v, want %d rows", len(first), len(rest), rejected, rows)
	}
}

func TestAFileIsCopiedAndTruncatedWhileItIsRead(t *testing.T) {
	t.Parallel()
	const rows = 50 * connector.MaxBatchRows // more than the reader buffers
	d := &directory{T: t, path: t.TempDir()}
	d.write("log", jsonLines(0, rows))
	f := databasetest.Follow(t, sourceOf(t, "json", SourceConfig{Path: d.path, Watch: time.Hour}), nil)
	got := len(f.Changes())
	d.write("log.1", d.text("log"))
	for d.write("log", ""); !f.Last.Drained; {
		got += len(f.Changes())
	}
	if got != rows {
		t.Errorf("got %d rows, want %d", got, rows)
	}
}

// drainLanes opens all lanes of a source, and reads them until they are drained.
func drainLanes(t *testing.T, s *Source, at map[string]connector.Position) (rows int, _ error) {
	t.Helper()
	lanes := map[string]*lane{}
	settled := s.Settle(t.Context(), at)
	for i := range s.cfg.Lanes {
		id := laneID(i, s.cfg.Lanes)
		l, err := s.openLane(t.Context(), id, settled[id])
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		lanes[id] = l
	}
	next := map[string]connector.Position{}
	for id, l := range lanes {
		var err error
		for f := (connector.Fetch{}); !f.Drained; {
			if f, err = l.Next(t.Context()); err != nil {
				return rows, err
			}
			if f.Batch != nil {
				rows += f.Batch.Len()
				f.Batch.Release()
			}
		}
		if next[id], err = l.Keep(l.Position()); err != nil {
			t.Fatal(err)
		}
	}
	clear(at)
	maps.Copy(at, next)
	return rows, nil
}

func isDataLost(err error) bool { return errors.As(err, new(*connector.DataLost)) }

func TestAFileThatMovesToAnotherSplitIsNotReadAgain(t *testing.T) {
	d, at := &directory{T: t, path: t.TempDir()}, map[string]connector.Position{}
	read := func(lanes int) (int, error) {
		return drainLanes(t, sourceOf(t, "json", SourceConfig{Path: d.path, Watch: time.Millisecond, Lanes: lanes}), at)
	}
	d.write("a.json", jsonLines(0, 1))
	_, err := read(2)
	d.must(err)
	to := "b"
	for digestOf(d.path+"/"+to)%2 == digestOf(d.path+"/a.json")%2 {
		to += "b"
	}
	d.move("a.json", to)
	if rows, err := read(2); rows > 0 || !isDataLost(err) {
		t.Errorf("got %d rows and %v, want data_lost", rows, err)
	}
	if rows, err := read(1); rows > 0 || err != nil {
		t.Errorf("with one split: got %d rows and %v", rows, err)
	}
}

func TestOneTaskReadsAllSplitsOfAWatchedDirectory(t *testing.T) {
	v, err := sourceSpec.Read([]byte(`{"path":"` + t.TempDir() + `","watch":"1s","splits":2}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSource(t.Context(), connector.Env{}, v, schema.MustParse("n:int64"))
	if a := connector.SourceHooksOf(s).Assigner; a == nil || a.Assign(connector.Split{ID: laneID(1, 2)}, 2) != 0 {
		t.Errorf("got %T, %v", s, err)
	}
}

func TestADecompressedFileIsNotReadAgain(t *testing.T) {
	d, at := &directory{T: t, path: t.TempDir()}, map[string]connector.Position{}
	cfg := SourceConfig{Path: d.path, Watch: time.Millisecond}
	d.write("a.json", jsonLines(0, 1))
	d.compress("a.json", Gzip)
	_, err := drainLanes(t, sourceOf(t, "json", cfg), at)
	d.must(errors.Join(err, os.Remove(d.path+"/a.json.gz")))
	writeAt(t, d.path+"/a.json", jsonLines(0, 1), d.clock)
	if rows, err := drainLanes(t, sourceOf(t, "json", cfg), at); rows > 0 || !isDataLost(err) {
		t.Errorf("got %d rows and %v, want data_lost", rows, err)
	}
}

func TestAMovedObjectIsNotReadAgain(t *testing.T) {
	const lost = -1
	files := minioBucket(t)
	row, long := jsonLines(0, 1), jsonLines(0, headBytes/10)
	packed, _ := Gzip.pack([]byte(row))
	for i, c := range []struct {
		first, name, then string
		keeps             bool
		rows              int
	}{
		{row, "processed/a.json", row, false, 0},
		{row, "a.json.done", row, false, 0},
		{row, "b.json", row, false, lost},
		{row, "b.json.gz", string(packed), false, lost},
		{row, "a.json.gz", string(packed), true, lost},
		{row, "processed/a.json", row, true, lost},
		{row, "b.json", row, true, 1},
		{"\n", "b.json", "\n", false, 0},
		{long, "b.json", long + row, false, headBytes/10 + 1},
	} {
		for _, ordered := range []bool{false, true} {
			cfg, at := SourceConfig{Path: fmt.Sprint(i, ordered), Bucket: files, Watch: time.Millisecond, InOrder: ordered}, map[string]connector.Position{}
			err := files.Create(t.Context(), cfg.Path+"/a.json", []byte(c.first))
			_, readErr := drainLanes(t, sourceOf(t, "json", cfg), at)
			if err := errors.Join(err, readErr, files.Create(t.Context(), cfg.Path+"/"+c.name, []byte(c.then))); err != nil {
				t.Fatal(err)
			}
			if !c.keeps {
				removeFiles(t, files, cfg.Path+"/a.json")
			}
			if rows, err := drainLanes(t, sourceOf(t, "json", cfg), at); rows != max(c.rows, 0) || isDataLost(err) != (c.rows == lost) {
				t.Errorf("case %d, ordered %t: got %d rows and %v, want %d", i, ordered, rows, err, c.rows)
			}
			if cfg.SkipLoss = true; c.rows == lost {
				if rows, err := drainLanes(t, sourceOf(t, "json", cfg), at); rows != 1 || err != nil {
					t.Errorf("case %d, ordered %t, skipping: got %d rows and %v", i, ordered, rows, err)
				}
			}
		}
	}
}

func TestAFileThatIsRenamedInHDFSIsReadOnce(t *testing.T) {
	remote, at := &listedFiles{root: "hdfs://n/", times: map[string]time.Time{"in/a": time.Unix(1, 0)}}, map[string]connector.Position{}
	cfg := SourceConfig{Path: "in", Bucket: remote, Watch: time.Millisecond}
	first, err := drainLanes(t, sourceOf(t, "json", cfg), at)
	remote.times = map[string]time.Time{"in/b": time.Unix(1, 0)}
	if second, secondErr := drainLanes(t, sourceOf(t, "json", cfg), at); first != 1 || second != 0 || err != nil || secondErr != nil {
		t.Errorf("got %d and %d rows, %v and %v", first, second, err, secondErr)
	}
}
