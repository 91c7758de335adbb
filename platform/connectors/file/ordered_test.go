package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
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

// drainLane restarts a lane, and reads until it is drained.
func drainLane(t *testing.T, s *Source, at connector.Position) (_ connector.Position, gaps []string, err error) {
	t.Helper()
	r := databasetest.Follow(t, s, at)
	for f := (connector.Fetch{}); !f.Drained; {
		if f, err = r.Next(r.Ctx); err != nil {
			return at, nil, err
		}
		if f.Batch != nil {
			f.Batch.Release()
		}
		if f.Skipped != nil {
			gaps = append(gaps, f.Skipped.Reason)
		}
	}
	at, err = r.Reader.(*lane).Keep(r.Position())
	return at, gaps, err
}

// listedFiles is a remote directory whose files have one row and given modification times. Like HDFS, it has no ETags.
type listedFiles struct {
	Remote
	root  string
	times map[string]time.Time
}

func (f *listedFiles) Root() string { return f.root }

func (f *listedFiles) Stat(_ context.Context, key string) (bucket.File, error) {
	return bucket.File{Key: key, SizeBytes: int64(len(jsonLines(0, 1))), Modified: f.times[key]}, nil
}

func (f *listedFiles) List(ctx context.Context, _, after string) iter.Seq2[bucket.File, error] {
	return func(yield func(bucket.File, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(f.times)) {
			if key > after && !yield(f.Stat(ctx, key)) {
				return
			}
		}
	}
}

func (*listedFiles) Open(_ context.Context, _ string, offset int64) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(jsonLines(0, 1)[offset:])), nil
}

func TestOrderedNamesReportOlderFilesThatChangeOrArrive(t *testing.T) {
	for _, c := range []struct {
		remote bool
		files  int
		name   string
	}{{false, 40, "00001"}, {false, 40, "00001-late"}, {true, 40, "00001"}, {true, 40, "00001-late"}} {
		cfg, remote, clock := SourceConfig{Path: t.TempDir(), Watch: time.Hour, InOrder: true}, &listedFiles{root: "s3://b/", times: map[string]time.Time{}}, time.Unix(1e9, 0)
		if c.remote {
			cfg.Path, cfg.Bucket = "in", remote
		}
		rows := 0
		put := func(name string) {
			if rows++; c.remote {
				remote.times["in/"+name] = clock.Add(-time.Duration(rows) * time.Second)
			} else {
				writeAt(t, filepath.Join(cfg.Path, name), jsonLines(1000+rows, 1001+rows), clock.Unix())
			}
		}
		var at connector.Position
		run := func() (gaps []string, err error) {
			for i := 0; i < 2 && err == nil; i++ {
				var more []string
				at, more, err = drainLane(t, sourceOf(t, "json", cfg), at)
				gaps = append(gaps, more...)
			}
			return gaps, err
		}
		for i := range c.files {
			put(fmt.Sprintf("%05d", i))
		}
		if _, err := run(); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		put(c.name)
		for i := range 2 * manyFiles { // newer files must not hide the change
			put(fmt.Sprint("later-", 100+i))
		}
		if _, err := run(); !errors.As(err, new(*connector.DataLost)) || !strings.Contains(err.Error(), c.name+" ") {
			t.Errorf("%+v: got %v, want data_lost", c, err)
		}
		cfg.SkipLoss = true
		if gaps, err := run(); err != nil || len(gaps) != 1 {
			t.Errorf("%+v: got %q, %v; want one gap", c, gaps, err)
		}
	}
}

func TestOrderedNamesFollowOldFilesAndForgetDeletedOnes(t *testing.T) {
	d, at := &directory{T: t, path: t.TempDir()}, map[string]connector.Position{}
	expect := func(after string, wantRows, wantTracked int) {
		t.Helper()
		rows, err := drainLanes(t, sourceOf(t, "json", SourceConfig{Path: d.path, Watch: time.Millisecond, InOrder: true}), at)
		p, _ := parseLanePosition(at[laneID(0, 1)])
		if tracked := len(latestEntries(p.Ledger)); err != nil || rows != wantRows || tracked != wantTracked {
			t.Fatalf("after %s: got %d rows, %d tracked files and %v; want %d and %d", after, rows, tracked, err, wantRows, wantTracked)
		}
	}
	for i := range manyFiles {
		d.write(fmt.Sprint(100+i), jsonLines(i, i+1))
	}
	expect("new files", manyFiles, manyFiles)
	d.move("100", "processed/100")
	d.move("101", "0")
	d.compress("102", Gzip)
	d.write("103", d.text("103")+jsonLines(0, 1))
	expect("moves and an append", 1, manyFiles)
	for i := 10; i < manyFiles; i++ {
		d.must(os.Remove(filepath.Join(d.path, fmt.Sprint(100+i))))
	}
	d.write("x", jsonLines(0, 1))
	expect("deletions", 1, 11)
	if size := len(at[laneID(0, 1)]); size > 2*11*entryBytes+200 {
		t.Errorf("the position has %d bytes", size)
	}
}

func TestOrderedNamesThatSkipLossesTrackOnlyTheLastFiles(t *testing.T) {
	remote, at := &listedFiles{root: "s3://b/", times: map[string]time.Time{}}, map[string]connector.Position{}
	for i := range maxTrackedIfSkipping + 5 {
		remote.times[fmt.Sprintf("in/%05d", i)] = time.Unix(1, 0)
	}
	for _, want := range []int{len(remote.times), 0, 0} {
		s := sourceOf(t, "json", SourceConfig{Path: "in", Bucket: remote, Watch: time.Hour, InOrder: true, SkipLoss: true})
		if rows, err := drainLanes(t, s, at); rows != want || err != nil {
			t.Fatalf("got %d rows and %v, want %d", rows, err, want)
		}
	}
	if p, _ := parseLanePosition(at[laneID(0, 1)]); len(latestEntries(p.Ledger)) != maxTrackedIfSkipping {
		t.Errorf("%d files are tracked", len(latestEntries(p.Ledger)))
	}
}
