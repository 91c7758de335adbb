package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// filesOf opens the bucket of a server, as the endpoint option does.
func filesOf(t *testing.T, s *s3test.Server, secret string, dial connectortest.Dial) *bucket.Files {
	t.Helper()
	u, err := url.Parse(s.URL(s3test.Bucket, ""))
	if err != nil {
		t.Fatal(err)
	}
	files, err := bucket.OpenFiles(s3test.Bucket, bucket.Access{Endpoint: u.Query().Get("endpoint"), Region: "us-east-1", KeyID: "key", Secret: secret}, bucket.Limits{Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// seen caches the lines of the files that were read, which never change.
var seen = map[*bucket.Files]map[string][]string{}

// linesIn returns the lines of all files below a directory, except for _SUCCESS.
func linesIn(t *testing.T, files *bucket.Files, folder string) (lines []string) {
	t.Helper()
	for f, err := range files.List(t.Context(), folder, "") {
		if err != nil {
			t.Fatal(err)
		}
		if before, ok := seen[files][f.Key]; ok {
			lines = append(lines, before...)
			continue
		}
		r, err := files.Open(t.Context(), f.Key, 0)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Close()
		first := len(lines)
		for line := range strings.Lines(string(text)) {
			lines = append(lines, f.Key[:strings.LastIndexByte(f.Key, '/')]+" "+line)
		}
		if seen[files] == nil {
			seen[files] = map[string][]string{}
		}
		seen[files][f.Key] = slices.Clone(lines[first:])
	}
	return lines
}

func TestConformanceSuitesInABucket(t *testing.T) {
	server := miniotest.Shared(t)
	name, next := server.Bucket(t), int64(0)
	inBucket := func(t *testing.T, secret string, dial connectortest.Dial) *bucket.Files {
		t.Helper()
		files, err := bucket.OpenFiles(name, bucket.Access{Endpoint: server.Endpoint(), Region: miniotest.Region, KeyID: miniotest.Key, Secret: secret}, bucket.Limits{Dial: dial})
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	files := inBucket(t, miniotest.Secret, nil)
	rows := schema.MustParse("folder:utf8,n:int64,s:utf8")
	sink := func(t *testing.T, folder string, dial connectortest.Dial) connector.Sink {
		return sinkOf(t, SinkConfig{Path: folder, Bucket: inBucket(t, miniotest.Secret, dial), RollBytes: 1, Rows: rows, Partition: []Part{{Column: 0}}})
	}
	caseOf := func(folder string) connectortest.SinkCase {
		return connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink { return sink(t, folder, nil) },
			Rows: func(n int) *batch.Batch {
				b := batch.NewBuilder(rows)
				for range n {
					b.Column(0).AppendString(fmt.Sprint("of ", next%7)) // a file for each, and a name that needs an escape
					b.Column(1).AppendInt64(next)
					b.Column(2).AppendString("x")
					b.EndRow(batch.NoTime)
					next++
				}
				return b.Finish("", 0)
			},
			Visible: func(t *testing.T) []string { return linesIn(t, files, folder) },
		}
	}
	t.Run("sink", func(t *testing.T) { connectortest.Sink(t, caseOf("plain/")) })
	t.Run("killed", func(t *testing.T) {
		connectortest.SinkCut(t, func(t *testing.T, dial connectortest.Dial) connector.Sink { return sink(t, "cut/", dial) }, caseOf("cut/"))
	})
	t.Run("rescaled", func(t *testing.T) { connectortest.SinkRescaled(t, caseOf("rescaled/")) })
	t.Run("source", func(t *testing.T) {
		connectortest.LimitedSource(t, func(t *testing.T) connector.Source {
			return sourceOf(t, "json", SourceConfig{Path: "rescaled/folder=of*/*.jsonl", Bucket: files})
		})
	})
	t.Run("watched", func(t *testing.T) {
		s := sourceOf(t, "json", SourceConfig{Path: "landing/", Bucket: files, Watch: time.Millisecond})
		var at connector.Position
		for i, n := range []int{1, 1001, 3} { // a page of a listing has 1000
			var writers sync.WaitGroup
			for first := range min(n, 40) {
				writers.Go(func() {
					for k := first; k < n; k += 40 {
						if err := files.Create(t.Context(), fmt.Sprintf("landing/%d/å %04d.json", i, k), []byte(jsonLines(k, k+1))); err != nil {
							t.Error(err)
						}
					}
				})
			}
			writers.Wait()
			splits, err := s.Splits(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var rows []string
			if rows, _, at = readSome(t, s, splits[0].ID, at, 1<<30); !slices.Equal(rows, wantRows(0, n)) {
				t.Errorf("%d rows of %d new files", len(rows), n)
			}
		}
	})
	t.Run("refused", func(t *testing.T) {
		s := sinkOf(t, SinkConfig{Path: "out/", Bucket: inBucket(t, "wrong", nil), RollBytes: 1})
		if _, err := s.Try(t.Context()); err == nil || !strings.Contains(err.Error(), "rejected the credentials") {
			t.Error(err)
		}
	})
}

func TestATemporarilyUnavailableBucketIsRetried(t *testing.T) {
	server := s3test.New(t)
	files := filesOf(t, server, s3test.Secret, nil)
	s := sinkOf(t, SinkConfig{Path: "out/", Bucket: files, RollBytes: 1})
	var heard []string
	ctx := connector.WithRetryListener(t.Context(), func(reason string) { heard = append(heard, reason) })
	w := openWriter(t, s)
	writeRows(t, w, 0, 10)
	txn, err := w.Prepare(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	server.Inject(func(r s3test.Request) s3test.Fault { // for longer than a request is retried
		if r.Number <= bucket.DefaultAttempts {
			return s3test.Away
		}
		return nil
	})
	if err := s.Publish(ctx, txn); err != nil {
		t.Fatal(err)
	}
	if got := linesIn(t, files, "out/"); len(got) != 10 {
		t.Errorf("%d lines", len(got))
	}
	if len(heard) != 2 || !strings.Contains(heard[0], "503") || heard[1] != "" {
		t.Errorf("told %q", heard)
	}
}

func TestBucketErrorsHaveClearMessages(t *testing.T) {
	server := s3test.New(t)
	for _, c := range []struct {
		files *bucket.Files
		want  string
	}{
		{filesOf(t, server, "wrong", nil), "rejected the credentials"},
		{filesOf(t, server, s3test.Secret, nil), "matches no files"},
	} {
		_, err := sourceOf(t, "json", SourceConfig{Path: "none/", Bucket: c.files}).Splits(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

func TestTimePartitionsAreCompressedAndMarkedComplete(t *testing.T) {
	rows := schema.MustParse("at:timestamp,n:int64")
	dir := t.TempDir()
	s, err := NewSink(SinkConfig{
		Path: dir + "/", Schema: rows, Rows: rows, Partition: []Part{{0, "day"}}, Suffix: ".jsonl", Compression: Zstd, SuccessAfter: 1 << 40, RollBytes: 1,
		NewEncoder: func() (format.Encoder, error) { return all.NewEncoder("json", rows, format.Options{}) },
	})
	if err != nil {
		t.Fatal(err)
	}
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	put := func(checkpoint uint64, at ...int64) {
		b := batch.NewBuilder(rows)
		for _, at := range at {
			b.Column(0).AppendInt64(at)
			b.Column(1).AppendInt64(1)
			b.EndRow(batch.NoTime)
		}
		if out := b.Finish("", 0); out != nil {
			if err := w.Write(out); err != nil {
				t.Fatal(err)
			}
			out.Release()
		}
		txn, err := w.Prepare(t.Context(), checkpoint)
		if err == nil {
			err = s.Publish(t.Context(), txn)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	const day = 86_400_000_000
	put(1, 0, day-1, day)
	state := w.State()
	if w, err = s.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"}); err == nil {
		err = w.Restore(state)
	}
	if err != nil {
		t.Fatal(err)
	}
	listed := func() (names []string) {
		splits, err := sourceOf(t, "json", SourceConfig{Path: dir}).Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, split := range splits {
			names = append(names, strings.TrimPrefix(split.ID, dir))
		}
		return names
	}
	if got := listed(); len(got) != 2 || !strings.HasPrefix(got[0], "/at_day=1970-01-01/p-s-0-") || !strings.HasSuffix(got[1], "1.jsonl.zst") {
		t.Errorf("%q", got)
	}
	if marked := successes(t, dir); len(marked) > 0 {
		t.Errorf("%q are whole while rows may come", marked)
	}
	connector.WriterHooksOf(w).End()
	connector.WriterHooksOf(w).Finish()
	put(2)
	if marked := successes(t, dir); !slices.Equal(marked, []string{"at_day=1970-01-01", "at_day=1970-01-02"}) {
		t.Errorf("%q are whole", marked)
	}
}

// successes lists the directories that are marked as complete.
func successes(t *testing.T, dir string) (folders []string) {
	t.Helper()
	names, err := filepath.Glob(dir + "/*/" + SuccessName)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		folders = append(folders, filepath.Base(filepath.Dir(name)))
	}
	return folders
}

func TestOtherToolsCanDecompressFiles(t *testing.T) {
	text := []byte(jsonLines(0, 1000))
	packed, err := Zstd.pack(text)
	if err != nil {
		t.Fatal(err)
	}
	z, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	if got, err := io.ReadAll(z); err != nil || !bytes.Equal(got, text) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	name := write(t, t.TempDir()+"/a.jsonl.zst", string(packed))
	s := sourceOf(t, "json", SourceConfig{Path: name})
	_, _, positions := readAll(t, s, name, nil)
	if rows, _, _ := readAll(t, s, name, nil); !slices.Equal(rows, wantRows(0, 1000)) || len(positions) == 0 {
		t.Errorf("%d rows", len(rows))
	}
}

func TestAPathSelectsAFileADirectoryOrAPattern(t *testing.T) {
	for _, c := range []struct {
		path     string
		folder   bool
		has, not string // space-separated names
	}{
		{"in", true, "in/a in/b/c", "in inn/a in/.a in/_b/c in/b/.c"},
		{"in/", false, "in/a in/b/c", "inn/a in/_SUCCESS"},
		{"in", false, "in in/a", "inn in2/a"},
		{"", true, "a b/c", ".a _b/c"},
		{"in/*.csv", true, "in/a.csv", "in/a.json in/b/a.csv in/.a.csv"},
		{"in/day=*/", false, "in/day=1/a", "in/a"},
		{"in/day=*", false, "in/day=1/a in/day=1/b/c", "in/a in/day=1/_a"},
	} {
		s := selectionOf(c.path, c.folder)
		for _, name := range strings.Fields(c.has) {
			if !s.has(name) {
				t.Errorf("%q does not have %q", c.path, name)
			}
		}
		for _, name := range strings.Fields(c.not) {
			if s.has(name) {
				t.Errorf("%q has %q", c.path, name)
			}
		}
	}
}

func TestABucketWithoutConditionalWritesOrMarks(t *testing.T) {
	for _, deniesMarks := range []bool{false, true} {
		server := s3test.New(t)
		server.Inject(func(request s3test.Request) s3test.Fault {
			return func(w http.ResponseWriter, r *http.Request, serve http.Handler) {
				switch {
				case deniesMarks && strings.HasPrefix(request.Key, markDirectory):
					w.WriteHeader(http.StatusForbidden)
				case r.Header.Get("If-None-Match")+r.Header.Get("If-Match") != "": // as Backblaze B2 does
					w.WriteHeader(http.StatusNotImplemented)
				default:
					serve.ServeHTTP(w, r)
				}
			}
		})
		files := filesOf(t, server, s3test.Secret, nil)
		s := sinkOf(t, SinkConfig{Bucket: files, RollBytes: 1, RequireMarks: true})
		w := openWriter(t, s)
		writeRows(t, w, 0, 3)
		txn, err := w.Prepare(t.Context(), 7)
		err = errors.Join(err, s.Publish(t.Context(), txn), s.Publish(t.Context(), txn))
		if (err != nil) != deniesMarks || errors.Is(err, connector.ErrPermanent) != deniesMarks {
			t.Errorf("marks denied: %t; got %v", deniesMarks, err)
		}
		text, err := files.Stat(t.Context(), s.finalName(txn.Writer, 7))
		marks, _ := s.ReadMarks(t.Context(), txn.Writer)
		if err != nil || text.SizeBytes != int64(len(jsonLines(0, 3))) || !deniesMarks && (len(marks) != 1 || marks[0].Checkpoint != 7) {
			t.Errorf("marks denied: %t; got %+v, %v and the marks %v", deniesMarks, text, err, marks)
		}
	}
}
