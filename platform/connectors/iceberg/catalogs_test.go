package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go/catalog/rest"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// gateway lets a test handle the requests to a catalog. body is that of the request, and send forwards it.
type gateway func(r *http.Request, body string, send func() (*http.Response, error)) (*http.Response, error)

func (g gateway) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	return g(r, string(body), func() (*http.Response, error) {
		again := r.Clone(r.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		return http.DefaultTransport.RoundTrip(again)
	})
}

func respond(status int, body string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (s *server) behind(g gateway) Config {
	c := s.catalog("a.b")
	c.Client.Transport = g
	return Config{Catalog: c}
}

// hideHistory leaves only the current snapshot, without its parent, as Nessie does.
func (s *server) hideHistory() {
	s.edit(func(table object) {
		all := table["snapshots"].([]any)
		delete(all[len(all)-1].(object), "parent-snapshot-id")
		table["snapshots"] = all[len(all)-1:]
	})
}

func TestAStreamingSourceReadsAppendsThatTheCatalogDoesNotShow(t *testing.T) {
	catalog := newServer(t, "file://"+t.TempDir())
	cfg := Config{Catalog: catalog.catalog("a.b")}
	s, id := sinkOf(t, cfg, cities, ""), 0
	var rows []string
	appendRows := func(commits int) {
		for range commits {
			id++
			rows = append(rows, city(id, "a"))
			commitRows(t, s, uint64(id), rows[id-1])
			catalog.hideHistory()
		}
	}
	appendRows(2)
	catalog.edit(func(table object) { table["properties"].(object)["commit.manifest.min-count-to-merge"] = "4" })
	// Each fetch is made by a new reader, and the first ones are each followed by two more commits.
	var at connector.Position
	var got []string
	for fetches := 0; len(got) < len(rows); fetches++ {
		r, err := openReader(t, SourceConfig{Config: cfg, Streaming: true}, cities, at)
		for f := (connector.Fetch{}); err == nil && f.Batch == nil; {
			if f, err = r.Next(t.Context()); f.Drained {
				t.Fatalf("the reader has caught up after %q", got)
			} else if f.Batch != nil {
				for i := range f.Batch.Len() {
					got = append(got, city(int(f.Batch.Columns[0].IntAt(i)), "a"))
				}
				f.Batch.Release()
			}
			at = f.After
		}
		if err != nil {
			t.Fatal(err)
		}
		if fetches < 4 {
			appendRows(2)
		}
	}
	if !slices.Equal(got, rows) {
		t.Errorf("got %q, want %q", got, rows)
	}

	s.cfg.Compact = true // merges unread rows with those that were read
	appendRows(1)
	r, err := openReader(t, SourceConfig{Config: cfg, Streaming: true}, cities, at)
	if err == nil {
		got, err = drain(t, r)
	}
	if !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("after a compaction: %q, %v", got, err)
	}
}

func TestACompactionThatMayHaveSucceededKeepsItsFiles(t *testing.T) {
	catalog := newServer(t, "file://"+t.TempDir())
	other := sinkOf(t, Config{Catalog: catalog.catalog("a.b")}, cities, "")
	other.queue = &queue{} // as in another process
	cfg := catalog.behind(func(_ *http.Request, body string, send func() (*http.Response, error)) (*http.Response, error) {
		if strings.Contains(body, `"operation":"replace"`) { // a proxy repeats the request after another writer's commit
			if response, err := send(); err == nil {
				response.Body.Close()
			}
			commitRows(t, other, 100, city(50, "b"))
			catalog.hideHistory()
		}
		return send()
	})
	cfg.Compact = true
	s := sinkOf(t, cfg, cities, "")
	rows := append(fill(t, s), city(8, "a"), city(50, "b"))
	commitRows(t, s, compactionFanIn, city(8, "a"))
	slices.Sort(rows)
	same(t, "rows", readAll(t, cfg, cities), rows)
}

func TestAMaintenancePageIsNeitherACommitNorAPermanentError(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		down := false
		cfg := newServer(t, "file://"+t.TempDir()).behind(func(r *http.Request, _ string, send func() (*http.Response, error)) (*http.Response, error) {
			if down && r.Method == method {
				return respond(http.StatusOK, "<html>Back soon</html>")
			}
			return send()
		})
		s := sinkOf(t, cfg, cities, "")
		txn := prepare(t, s, openWriter(t, s), 1, city(1, "a"))
		down = true
		if err := s.Publish(t.Context(), txn); err == nil || errors.Is(err, connector.ErrPermanent) {
			t.Errorf("%s: %v", method, err)
		}
		down = false
		mustPublish(t, s, txn)
		same(t, method, readAll(t, cfg, cities), []string{city(1, "a")})
	}
}

func TestAConflictWithStatus400IsRetried(t *testing.T) {
	catalog, raced := newServer(t, "file://"+t.TempDir()), false
	cfg := catalog.behind(func(_ *http.Request, body string, send func() (*http.Response, error)) (*http.Response, error) {
		if raced || !strings.Contains(body, "add-snapshot") {
			return send()
		}
		raced = true
		catalog.edit(func(table object) { table["last-updated-ms"] = 2 }) // a change that takes no sequence number
		return respond(http.StatusBadRequest, `{"error":{"message":"conflict","type":"BadRequestException","code":400}}`)
	})
	commitRows(t, sinkOf(t, cfg, cities, ""), 1, city(1, "a"))
	same(t, "rows", readAll(t, cfg, cities), []string{city(1, "a")})
}

func TestATableIsCreatedInItsNamespaceIfTheCatalogRequiresALocation(t *testing.T) {
	var request struct{ Location string }
	catalog := newServer(t, "file://"+t.TempDir())
	catalog.spaces["[a]"] = true
	cfg := catalog.behind(func(r *http.Request, body string, send func() (*http.Response, error)) (*http.Response, error) {
		if strings.HasSuffix(r.URL.Path, "/namespaces/a") {
			return respond(http.StatusOK, `{"namespace":["a"],"properties":{"location":"s3://lake/a/"}}`)
		}
		if strings.HasSuffix(r.URL.Path, "/tables") && json.Unmarshal([]byte(body), &request) == nil && request.Location == "" {
			return respond(http.StatusBadRequest, `{"error":{"message":"Location information cannot be null","type":"InvalidInputException","code":400}}`)
		}
		return send()
	})
	if openWriter(t, sinkOf(t, cfg, cities, "")); request.Location != "s3://lake/a/b" {
		t.Errorf("the table was created at %q", request.Location)
	}
}

func TestEachFileGetsTheCredentialsWithItsLongestPrefix(t *testing.T) {
	var access storageAccess
	for prefix, key := range map[string]string{"s3://lake/": "lake", "s3://lake/t/": "table", "s3://lake/t/metadata/": "metadata", "s3://data/t": "data"} {
		access.Credentials = append(access.Credentials, rest.StorageCredential{Prefix: prefix, Config: map[string]string{"key": key, key: "set"}})
	}
	for location, want := range map[string]string{
		"s3://lake/t/data/f": "table", "s3://lake/t/metadata/f": "metadata", "s3://lake/t2/f": "lake", "s3://data/t/f": "data", "s3a://lake/t/data/f": "table",
	} {
		p := &places{bucket: func(_ string, lent map[string]string) (*bucket.Files, error) {
			if lent["key"] != want || lent["region"] != "here" || len(lent) != 3 {
				t.Errorf("%s is opened with %v, want the key %q", location, lent, want)
			}
			return nil, nil
		}}
		p.lend(map[string]string{"region": "here"}, access.credentialsAt("s3://lake/t")...)
		if _, _, err := p.of(location); err != nil {
			t.Error(err)
		}
	}
}
