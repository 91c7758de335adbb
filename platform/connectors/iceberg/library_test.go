package iceberg

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apache "github.com/apache/iceberg-go"
	apacheio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
)

// These are the reasons, listed in ADR 96, why the sink assembles snapshots itself. If an upgrade of the library makes
// this test fail, reconsider that decision.
func TestLimitationsOfTheLibrarysTransactions(t *testing.T) {
	const columns = "id:int64,`a b`:utf8?"
	upserted := func(directory, partition string) (txn *table.Transaction, data, deletes apache.DataFile) {
		l := lake{t: t, cfg: Config{Location: "file://" + t.TempDir() + directory, Key: []string{"id"}}}
		s := sinkOf(t, l.cfg, columns, partition)
		commitRows(t, s, 1, `{"id":1}`, `{"id":2}`)
		commitRows(t, s, 2, deleted(1))
		same(t, directory+partition, readAll(t, l.cfg, "id:int64"), []string{`{"id":2}`})
		m := l.metadata()
		files, err := s.scan(t.Context(), m, m.CurrentSnapshot())
		if err != nil {
			t.Fatal(err)
		}
		local := func(context.Context) (apacheio.IO, error) { return apacheio.LocalFS{}, nil }
		return table.New(nil, m.Metadata, "", local, nil).NewTransaction(), files.data[0].DataFile, files.own[files.data[0].FilePath()][0].DataFile
	}

	txn, _, deletes := upserted("/t", "")
	if err := txn.NewRowDelta(nil).RemoveDeletes(deletes).Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "format version >= 3") {
		t.Errorf("removal of a position delete file: %v", err)
	}

	txn, data, _ := upserted("/t", "a b")
	if err := txn.NewRowDelta(nil).AddRows(data).Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "invalid name") {
		t.Errorf("a partition field whose name is invalid in Avro: %v", err)
	}

	locations, err := table.LoadLocationProvider("s3://lake/größe", nil)
	if err != nil || locations.NewMetadataLocation("m.avro") != "s3://lake/gr%C3%B6%C3%9Fe/metadata/m.avro" {
		t.Errorf("the location of a manifest is no longer percent-encoded (%v)", err)
	}
}

func TestTableNamesAreEscapedInRequests(t *testing.T) {
	server := newServer(t, "file://"+t.TempDir())
	for _, name := range []string{"a.b", "a.%62", "a.100%", "a.größe?x #1"} {
		s := sinkOf(t, Config{Catalog: server.catalog(name)}, "name:utf8", "")
		put(t, s, 1, `{"name":"`+name+`"}`)
		same(t, name, visible(t, s, "name:utf8"), []string{`{"name":"` + name + `"}`})
	}
}

func TestACatalogCannotChangeHowRequestsAreAuthenticated(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer mine" || r.URL.Path == "/elsewhere":
			t.Errorf("%s was requested with %q", r.URL, r.Header.Get("Authorization"))
		case r.URL.Path == "/v1/config":
			_, _ = io.WriteString(w, `{"defaults":{"prefix":"a%2Fb"},"overrides":{"token":"theirs","rest.sigv4-enabled":"true"}}`)
		case r.URL.EscapedPath() == "/v1/a%2Fb/namespaces/x%1Fy/tables/z":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		}
	}))
	t.Cleanup(server.Close)
	client := server.Client()
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	_, err := sinkOf(t, Config{Catalog: &Catalog{Address: server.URL, Table: "x.y.z", Token: "mine", Client: client}}, "id:int64", "").Try(t.Context())
	if err == nil || errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "status 307") {
		t.Errorf("got %v, want the status of the redirect", err)
	}
}
