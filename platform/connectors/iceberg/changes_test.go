package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// prepare returns a transaction with the given JSON rows.
func prepare(t *testing.T, s *Sink, w connector.Writer, checkpoint uint64, lines ...string) connector.Transaction {
	t.Helper()
	b := rowsFrom(t, s.cfg.Schema.String(), lines...)
	defer b.Release()
	err := w.Write(b)
	txn, prepared := w.Prepare(t.Context(), checkpoint)
	if err := errors.Join(err, prepared); err != nil {
		t.Fatal(err)
	}
	return txn
}

func openWriter(t *testing.T, s *Sink) connector.Writer {
	t.Helper()
	w, err := s.Open(t.Context(), writerID)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func mustPublish(t *testing.T, s *Sink, txn connector.Transaction) {
	t.Helper()
	if err := s.Publish(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
}

// edit changes the metadata of table a.b as another client of the catalog would.
func (s *server) edit(change func(table object)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s.tables["a/b"])
}

// metadataWith returns the metadata of an empty table in which some fields are replaced.
func metadataWith(t *testing.T, fields object) *metadata {
	t.Helper()
	file := created(object{"schema": object{"type": "struct", "fields": []any{}}, "partition-spec": object{"spec-id": 0, "fields": []any{}}}, "file:///t")
	maps.Copy(file, fields)
	text, err := json.Marshal(file)
	m, parsed := readMetadata(text)
	if err := errors.Join(err, parsed); err != nil {
		t.Fatal(err)
	}
	return m
}

// setProperties commits table properties to a table without a catalog.
func setProperties(t *testing.T, s *Sink, set map[string]string) {
	t.Helper()
	m, err := s.catalog.load(t.Context())
	if err == nil {
		err = s.catalog.commit(t.Context(), m, table.TableCommit{Updates: []table.Update{table.NewSetPropertiesUpdate(set)}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// PyIceberg resolves columns by field ID.
func TestRowsReachTheRightColumnsOfARecreatedTable(t *testing.T) {
	o := startOthers(t)
	dir := filepath.Join(t.TempDir(), "t")
	cfg := Config{Location: "file://" + dir}
	s := sinkOf(t, cfg, "id:int64,city:utf8?,name:utf8?", "")
	w := openWriter(t, s)
	txn := prepare(t, s, w, 1, `{"id":1,"city":"Oslo","name":"Ada"}`, `{"id":2,"city":"Bergen"}`)
	mustPublish(t, s, txn) // its data file stays in place
	if err := os.RemoveAll(filepath.Join(dir, "metadata")); err != nil {
		t.Fatal(err)
	}
	openWriter(t, sinkOf(t, cfg, "id:int64,name:utf8?,city:utf8?", "city"))
	mustPublish(t, s, txn)
	mustPublish(t, s, txn)
	mustPublish(t, s, prepare(t, s, w, 2, `{"id":3,"city":"Oslo","name":"Bo"}`))
	same(t, "rows", o.do(t, object{"do": "rows", "folder": cfg.Location}), []string{"3 files",
		`{"id": 1, "name": "Ada", "city": "Oslo"}`, `{"id": 2, "name": null, "city": "Bergen"}`, `{"id": 3, "name": "Bo", "city": "Oslo"}`})
}

func TestPendingRowsFollowARecreatedTableOrStopThePipeline(t *testing.T) {
	const row = `{"id":1,"small":-3,"ratio":0.5,"score":-1e300,"ok":true,"price":-12.50,"big":12345678901234567890.0000000001,"city":"Ålesund","raw":"AP8=","day":"1969-12-31",` +
		`"clock":"12:30:00.000001","wall":"2026-01-02T03:04:05.678901","at":"2026-01-02T03:04:05.678901Z","tags":["a",null],"counts":{"k":7},"of":{"x":1,"y":"z"}}`
	dir := filepath.Join(t.TempDir(), "t")
	cfg := Config{Location: "file://" + dir}
	s := sinkOf(t, cfg, allColumns, "")
	txn := prepare(t, s, openWriter(t, s), 1, row, `{"id":2}`)
	mustPublish(t, s, txn)
	want := visible(t, s, allColumns)
	recreate := func(columns string) {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		openWriter(t, sinkOf(t, cfg, columns, ""))
	}
	recreate("extra:utf8?," + allColumns)
	mustPublish(t, s, txn)
	same(t, "rewritten rows", visible(t, s, allColumns), want)

	recreate("id:utf8")
	if err := s.Publish(t.Context(), txn); !errors.Is(err, connector.ErrUnpublishable) || !strings.Contains(err.Error(), "dropped and recreated") {
		t.Errorf("incompatible table: %v", err)
	}
	txn.Doubt = connector.AssumePublished
	mustPublish(t, s, txn)
	same(t, "skipped rows", visible(t, s, "id:utf8"), nil)
}

func TestOnlyReassignedFieldIDsMakeFilesOutdated(t *testing.T) {
	schemaOf := func(id int, a, b string, nested int) string {
		return fmt.Sprintf(`{"schema-id":%d,"type":"struct","fields":[{%s,"type":"long"},{%s,"type":{"type":"struct","fields":[{"id":%d,"name":"x","required":false,"type":"int"}]}}]}`, id, a, b, nested)
	}
	const a, b = `"id":1,"name":"a","required":false`, `"id":2,"name":"b","required":false`
	for name, c := range map[string]struct {
		now  string
		want bool
	}{
		"other column":             {schemaOf(1, `"id":4,"name":"c","required":false`, b, 3), false},
		"renamed":                  {schemaOf(1, `"id":1,"name":"z","required":false`, b, 3), false},
		"dropped and added":        {schemaOf(1, `"id":4,"name":"a","required":false`, b, 3), true},
		"nested dropped and added": {schemaOf(1, a, b, 4), true},
	} {
		m := metadataWith(t, object{"current-schema-id": 1, "schemas": json.RawMessage("[" + schemaOf(0, a, b, 3) + "," + c.now + "]")})
		if got := (&prepared{Table: m.uuid, Columns: "a:int64"}).outdated(m); got != c.want {
			t.Errorf("%s: outdated is %t", name, got)
		}
	}
}

func TestConcurrentChangesInTheCatalog(t *testing.T) {
	server := newServer(t, "file://"+t.TempDir())
	s := sinkOf(t, Config{Catalog: server.catalog("a.b")}, "id:int64", "")
	w := openWriter(t, s)
	mustPublish(t, s, prepare(t, s, w, 1, `{"id":1}`))
	beforeCommit := func(status int, change func(table object)) {
		var once sync.Once
		server.inject(func(r *http.Request) (injected int, late bool) {
			if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/tables/b") {
				once.Do(func() { server.edit(change); injected = status })
			}
			return injected, false
		})
	}

	server.edit(func(table object) {
		main := table["refs"].(object)["main"].(object)
		main["min-snapshots-to-keep"], main["max-snapshot-age-ms"] = 1000, 31536000000
	})
	beforeCommit(http.StatusBadRequest, func(table object) { table["last-sequence-number"] = 2 }) // a commit to another branch
	mustPublish(t, s, prepare(t, s, w, 2, `{"id":2}`))
	m, err := s.catalog.load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if policy, err := json.Marshal(m.Ref()); err != nil || m.LastSequenceNumber() != 3 || !strings.HasSuffix(string(policy), `"min-snapshots-to-keep":1000,"max-snapshot-age-ms":31536000000}`) {
		t.Errorf("sequence number %d, retention policy %s (%v)", m.LastSequenceNumber(), policy, err)
	}

	txn := prepare(t, s, w, 3, `{"id":3}`)
	beforeCommit(http.StatusBadRequest, func(object) {})
	if err := s.Publish(t.Context(), txn); !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("invalid request: %v", err)
	}
	beforeCommit(0, func(table object) { table["table-uuid"] = uuid.NewString() })
	if err := s.Publish(t.Context(), txn); !errors.Is(err, errReplaced) || errors.Is(err, connector.ErrPermanent) {
		t.Errorf("table replaced during the commit: %v", err)
	}
	mustPublish(t, s, txn)
	same(t, "rows", visible(t, s, "id:int64"), []string{`{"id":1}`, `{"id":2}`, `{"id":3}`})
}

func TestMetadataFilesExpireAsTheTableConfigures(t *testing.T) {
	dir := t.TempDir()
	s := sinkOf(t, Config{Location: "file://" + dir}, "id:int64", "")
	put(t, s, 1, `{"id":1}`)
	setProperties(t, s, map[string]string{"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": "2"})
	stale, err := s.catalog.load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for n := uint64(2); n <= 6; n++ {
		put(t, s, n, fmt.Sprintf(`{"id":%d}`, n))
	}
	if err := s.catalog.commit(t.Context(), stale, table.TableCommit{}); !errors.Is(err, errConflict) {
		t.Errorf("commit on an expired version: %v", err)
	}
	names, err := s.files.list(t.Context(), dir+"/metadata")
	if err != nil {
		t.Fatal(err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, metadataSuffix) })
	same(t, "files", names, []string{"v6.metadata.json", "v7.metadata.json", "v8.metadata.json"})

	hint := filepath.Join(dir, "metadata", "version-hint.text")
	for name, damage := range map[string]func() error{
		"missing hint": func() error { return os.RemoveAll(hint) },
		"empty hint":   func() error { return os.WriteFile(hint, nil, 0o600) },
		"expired hint": func() error { return os.WriteFile(hint, []byte("2"), 0o600) },
	} {
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		if rows := visible(t, s, "id:int64"); len(rows) != 6 {
			t.Errorf("%s: %d rows, want 6", name, len(rows))
		}
	}
}

func TestANewTableIsFoundBeforeItIsListed(t *testing.T) {
	store := s3test.New(t)
	store.Inject(func(s3test.Request) s3test.Fault {
		return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Query().Has("list-type") {
				_, _ = w.Write([]byte("<ListBucketResult/>"))
				return
			}
			next.ServeHTTP(w, r)
		}
	})
	address, err := url.Parse(store.URL(s3test.Bucket, ""))
	if err != nil {
		t.Fatal(err)
	}
	s := sinkOf(t, Config{Location: "s3://" + s3test.Bucket + "/t", Bucket: func(name string, _ map[string]string) (*bucket.Files, error) {
		return bucket.OpenFiles(name, bucket.Access{Endpoint: address.Query().Get("endpoint"), KeyID: "id", Secret: s3test.Secret}, bucket.Limits{})
	}}, "id:int64", "")
	put(t, s, 1, `{"id":1}`)
	same(t, "rows", visible(t, s, "id:int64"), []string{`{"id":1}`})
}

func TestNoTableIsCreatedOnTopOfAnother(t *testing.T) {
	for file, want := range map[string]string{
		"00003-5c1e.metadata.json": "managed by a catalog", "v4.gz.metadata.json": "compressed", "snap-1-1-5c1e.avro": "no metadata file",
	} {
		dir := t.TempDir()
		s := sinkOf(t, Config{Location: "file://" + dir}, "id:int64", "")
		if err := s.files.create(t.Context(), dir+"/metadata/"+file, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Open(t.Context(), writerID); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
}

func TestACopiedTableIsNotWritten(t *testing.T) {
	original, copied, link := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "link")
	put(t, sinkOf(t, Config{Location: "file://" + original}, "id:int64", ""), 1, `{"id":1}`)
	if err := errors.Join(os.CopyFS(copied, os.DirFS(original)), os.Symlink(original, link)); err != nil {
		t.Fatal(err)
	}
	if _, err := sinkOf(t, Config{Location: "file://" + copied}, "id:int64", "").Open(t.Context(), writerID); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "copied or moved") {
		t.Errorf("got %v", err)
	}
	put(t, sinkOf(t, Config{Location: "file://" + link}, "id:int64", ""), 2, `{"id":2}`)
	put(t, sinkOf(t, Config{Location: "file:" + original + "/"}, "id:int64", ""), 3, `{"id":3}`)
}
