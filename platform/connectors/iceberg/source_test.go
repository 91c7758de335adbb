package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apache "github.com/apache/iceberg-go"
	"github.com/google/uuid"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestASnapshotIsReadFromAnyPosition(t *testing.T) {
	const rows = 3 * readRows
	cfg := Config{Location: "s3://" + miniotest.Shared(t).Bucket(t) + "/t", Bucket: inBuckets(t, nil), Key: []string{"id"}}
	var lines []string
	for id := range rows { // a file of several blocks
		lines = append(lines, city(id, uuid.NewString()+uuid.NewString()+uuid.NewString()))
	}
	s := sinkOf(t, cfg, cities, "")
	put(t, s, 1, lines...)
	commitRows(t, s, 2, deleted(0), deleted(readRows), city(readRows-1, "b"), deleted(rows-1))
	if got := readAll(t, cfg, cities); len(got) != rows-3 {
		t.Errorf("%d rows, want %d", len(got), rows-3)
	}
	cfg.Schema = schema.MustParse(cities)
	connectortest.LimitedSource(t, func(*testing.T) connector.Source { return NewSource(SourceConfig{Config: cfg}) })
}

func TestAStreamingSourceFollowsAppends(t *testing.T) {
	l := startEngines(t).inCatalog(t)
	l.cfg.Compact = true
	s := sinkOf(t, l.cfg, cities, "")
	openWriter(t, s)
	var at connector.Position
	// read starts a new reader at the last position.
	read := func(columns string, latest bool) ([]string, error) {
		r, err := openReader(t, SourceConfig{Config: l.cfg, Streaming: true, Latest: latest}, columns, at)
		if err != nil {
			return nil, err
		}
		rows, err := drain(t, r)
		at = r.Position()
		return rows, err
	}
	expect := func(what, columns string, latest bool, want ...string) {
		t.Helper()
		got, err := read(columns, latest)
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		same(t, what, got, want)
	}
	expect("an empty table", cities, false)
	var rows []string
	for id := 1; id <= compactionFanIn+1; id++ {
		rows = append(rows, city(id, "a"))
		commitRows(t, s, uint64(id), rows[id-1])
	}
	expect("appends around a compaction", cities, false, rows...)
	l.do(l.python, object{"do": "append", "rows": []object{{"id": 10, "city": "b"}, {"id": 11}}})
	l.do(l.java, object{"do": "rename column", "from": "city", "to": "town"})
	if _, err := read(cities, false); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), `no column "city"`) {
		t.Errorf("a renamed column: %v", err)
	}
	const towns = "id:int64,town:utf8"
	if got, err := read(towns, false); err != nil || len(got) != 2 || !strings.Contains(got[0], "not nullable") || got[1] != `{"id":10,"town":"b"}` {
		t.Errorf("one valid and one invalid row: %q, %v", got, err)
	}

	l.do(l.python, object{"do": "delete", "where": "id == 2"})
	for range 2 {
		if rows, err := read(towns, false); len(rows) > 0 || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "updates or deletes rows") {
			t.Errorf("a delete: %q, %v", rows, err)
		}
	}

	at = nil
	expect("from the latest snapshot", towns, true)
	s = sinkOf(t, l.cfg, towns, "")
	commitRows(t, s, 20, `{"id":20,"town":"c"}`)
	if _, err := s.expire(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	expect("after the last snapshot that was read has expired", towns, true, `{"id":20,"town":"c"}`)
	commitRows(t, s, 21, `{"id":21,"town":"c"}`)
	commitRows(t, s, 22, `{"id":22,"town":"c"}`)
	if _, err := s.expire(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	expect("after an unread snapshot has expired", towns, true, `{"id":21,"town":"c"}`, `{"id":22,"town":"c"}`)
	l.do(l.python, object{"do": "delete", "where": "id == 20"})
	commitRows(t, s, 23, `{"id":23,"town":"c"}`)
	if _, err := s.expire(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := read(towns, true); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("after an unread delete has expired: %v", err)
	}
}

func TestAReaderWaitsForTheNextSnapshot(t *testing.T) {
	cfg := Config{Location: "file://" + t.TempDir()}
	s := sinkOf(t, cfg, cities, "")
	put(t, s, 1, city(1, "a"))
	r, err := openReader(t, SourceConfig{Config: cfg, Streaming: true}, cities, nil)
	for id := 1; id <= 3 && err == nil; id++ {
		var rows []string
		rows, err = drain(t, r)
		same(t, "rows", rows, []string{city(id, "a")})
		put(t, s, uint64(id+1), city(id+1, "a"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestColumnsAreInferred(t *testing.T) {
	root := t.TempDir()
	openWriter(t, sinkOf(t, Config{Location: "file://" + root}, allColumns, ""))
	v, err := sourceSpec.Read(fmt.Appendf(nil, `{"path":%q}`, root))
	if err != nil {
		t.Fatal(err)
	}
	want := schema.MustParse(strings.Replace(allColumns, "int16", "int32", 1))
	if d, err := describeTable(t.Context(), connector.Env{}, v); err != nil || !d.Columns.Equal(want) || d.Key != nil {
		t.Errorf("%+v, %v", d, err)
	}
}

// The directory has a table, a pending transaction and a writer's state from the release before upserts.
const earlierRelease = "testdata/earlier"

func TestATableAndACheckpointOfAnEarlierRelease(t *testing.T) {
	const columns = "id:int64,city:utf8?,day:date32"
	dir := t.TempDir()
	var checkpoint struct {
		Pending connector.Transaction
		State   []byte
	}
	text, err := os.ReadFile(earlierRelease + "/checkpoint.json")
	if err := errors.Join(err, json.Unmarshal(text, &checkpoint), os.CopyFS(dir, os.DirFS(earlierRelease))); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Location: "file:///t", Files: connector.Files{Authorize: func(path string) (connector.Location, error) {
		return connector.Location{Path: filepath.Join(dir, strings.TrimPrefix(path, dir))}, nil
	}}}
	row := func(id int, city string) string {
		return fmt.Sprintf(`{"id":%d,"city":%q,"day":"2026-01-02"}`, id, city)
	}
	s := sinkOf(t, cfg, columns, "")
	w := openWriter(t, s)
	if err := w.Restore(checkpoint.State); err != nil {
		t.Fatal(err)
	}
	mustPublish(t, s, checkpoint.Pending)
	mustPublish(t, s, prepare(t, s, w, 3, row(5, "Oslo")))
	mustPublish(t, s, checkpoint.Pending)
	cfg.Key, cfg.Retention = []string{"id"}, time.Nanosecond
	commitRows(t, sinkOf(t, cfg, columns, ""), 4, row(1, "Bergen"))
	same(t, "rows", readAll(t, cfg, columns), []string{row(1, "Bergen"), row(2, "Oslo"), row(3, "Oslo"), row(4, "Oslo"), row(5, "Oslo")})
}

func FuzzTableMetadata(f *testing.F) {
	seeds := os.DirFS(earlierRelease + "/t/metadata")
	names, _ := fs.Glob(seeds, "*")
	for _, name := range names {
		text, _ := fs.ReadFile(seeds, name)
		f.Add(text)
	}
	f.Fuzz(func(_ *testing.T, text []byte) {
		_, _ = decodeList(text)
		_, _ = decodeManifest(apache.NewManifestFile(formatVersion, "", 0, 0, 0).Build(), text)
		_, _ = parseChangelog(string(text))
		m, err := readMetadata(text)
		if err != nil {
			return
		}
		_, _, _ = m.expiry(0)
		new(reader).follows(m)
		_, _ = m.manifestSpec(m.DefaultPartitionSpec())
		_, _ = projectionOf(m.columns)
		_, _ = m.keyColumns(m.CurrentSchema().IdentifierFieldIDs)
	})
}

func FuzzBlockReader(f *testing.F) {
	content, path := bytes.Repeat([]byte("0123456"), blockBytes/3), filepath.Join(f.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		f.Fatal(err)
	}
	r := &blockReader{ctx: f.Context(), files: &places{}, location: path, size: int64(len(content))}
	f.Add(int32(blockBytes-1), uint16(2))
	f.Add(int32(len(content)-1), uint16(2))
	f.Fuzz(func(t *testing.T, offset int32, length uint16) {
		got, want := make([]byte, int(length)+1), make([]byte, int(length)+1)
		n, err := r.ReadAt(got, int64(offset))
		if m, failed := bytes.NewReader(content).ReadAt(want, int64(offset)); n != m || (err == nil) != (failed == nil) || !bytes.Equal(got, want) {
			t.Errorf("read %d bytes with error %v, want %d with %v", n, err, m, failed)
		}
	})
}
