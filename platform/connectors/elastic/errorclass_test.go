package elastic

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestErrorClasses(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("id:int64,target:utf8,n:utf8?")
	for i, g := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		index, alias, next := fmt.Sprint("classes-", i), fmt.Sprint("classes-alias-", i), 0
		server.Ask(t, http.MethodPut, "/"+index, `{"aliases":{"`+alias+`":{}},"mappings":{"properties":{"n":{"type":"integer"}}}}`)
		row := func(target, n string) string {
			next++
			return fmt.Sprintf(`{"id":%d,"target":%q,"n":%q}`, next, target, n)
		}
		outage := func(method, path, begin, endPath, end string) connectortest.Outage {
			return func(t *testing.T) func() {
				t.Helper()
				server.Ask(t, method, "/"+index+path, begin)
				return func() { server.Ask(t, method, "/"+index+endPath, end) }
			}
		}
		connectortest.ErrorClasses(t, connectortest.ErrorCase{
			Open: func(t *testing.T, dial connectortest.Dial) connector.Sink {
				t.Helper()
				return sinkOf(t, dial, server.URL(), `"index":"{target}","key":"id"`, columns, g)
			},
			Rows: func(n int) *batch.Batch {
				lines := make([]string, n)
				for i := range lines {
					lines[i] = row(alias, "1")
				}
				return databasetest.Made(t, columns, lines...)
			},
			BadRows: func() *batch.Batch {
				lines := []string{row(alias, "not a number")}
				for _, name := range []string{"", "<a{>", "a,b", "*", "_all", "..", "remote:a", strings.Repeat("x", 300)} {
					lines = append(lines, row(name, "1"))
				}
				return databasetest.Made(t, columns, lines...)
			},
			Visible: func(t *testing.T) []string { return server.Documents(t, index, "id") },
			Outages: map[string]connectortest.Outage{
				"closed index":   outage(http.MethodPost, "/_close", "", "/_open", ""),
				"write block":    outage(http.MethodPut, "/_settings", `{"blocks.write":true}`, "/_settings", `{"blocks.write":false}`),
				"no write index": outage(http.MethodPut, "/_alias/"+alias, `{"is_write_index":false}`, "/_alias/"+alias, `{"is_write_index":true}`),
			},
		})
	}
}

func TestIntegralDoublesAreMappedAsFloatingPoint(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("id:int64,price:float64,parts:list<struct<weight:float32>>")
	sink := sinkOf(t, nil, server.URL(), `"index":"prices"`, columns, connector.AtLeastOnce)
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"id":1,"price":1,"parts":[{"weight":2}]}`))
	got := server.Ask(t, http.MethodGet, "/prices/_mapping", "")
	for _, want := range []string{`"id":{"type":"long"}`, `"price":{"type":"float"}`, `"weight":{"type":"float"}`} {
		if !strings.Contains(got, want) {
			t.Errorf("the mapping %s lacks %s", got, want)
		}
	}
}

func TestDeletingFromAMissingIndexSucceeds(t *testing.T) {
	sink := sinkOf(t, nil, elastictest.Shared(t).URL(), `"index":"never-written","key":"n"`, databasetest.Schema, connector.AtLeastOnce)
	databasetest.Same(t, databasetest.Put(t, sink, 1, databasetest.Made(t, databasetest.Schema, `-{"n":1}`)), nil)
}

// scan reads an index without retrying and returns the number of rows.
func scan(t *testing.T, index, key string) (rows int, err error) {
	t.Helper()
	server := elastictest.Shared(t)
	ctx := connector.For(t.Context(), connector.Caller{Once: true})
	r, err := sourceOf(t, server.URL(), `"index":"`+index+`","key":"`+key+`"`, databasetest.Schema).Open(ctx, connector.Split{ID: "0/1"}, nil)
	for err == nil {
		var f connector.Fetch
		f, err = r.Next(ctx)
		rows += len(databasetest.Lines(f.Batch))
	}
	if connector.AtEnd(err) {
		return rows, nil
	}
	return rows, err
}

func TestScanDoesNotOmitDocuments(t *testing.T) {
	server := elastictest.Shared(t)
	sink := sinkOf(t, nil, server.URL(), `"index":"complete","key":"n"`, databasetest.Schema, connector.AtLeastOnce)
	const total = pageRows + 500
	databasetest.Put(t, sink, 1, databasetest.Rows(0, total))
	server.Ask(t, http.MethodPost, "/complete/_refresh", "")
	if rows, err := scan(t, "complete", "s"); rows != total || err != nil {
		t.Errorf("with duplicate keys across a page boundary: %d rows, want %d: %v", rows, total, err)
	}
	server.Ask(t, http.MethodPost, "/complete/_doc?refresh", `{"n":-1}`)
	if _, err := scan(t, "complete", "s"); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "1 documents in index complete because they have no sortable value") {
		t.Errorf("with a document that lacks the key: %v", err)
	}
}

func TestUnavailableShardIsTransient(t *testing.T) {
	server := elastictest.Shared(t)
	server.Ask(t, http.MethodPut, "/sharded", `{"settings":{"number_of_shards":2}}`)
	databasetest.Put(t, sinkOf(t, nil, server.URL(), `"index":"sharded","key":"n"`, databasetest.Schema, connector.AtLeastOnce), 1, databasetest.Rows(0, 20))
	uuid := server.Ask(t, http.MethodGet, "/_cat/indices/sharded?h=uuid&format=txt", "")
	server.Ask(t, http.MethodPost, "/sharded/_close?wait_for_active_shards=all", "")
	if err := os.RemoveAll(filepath.Join(server.Dir, "data", "nodes", "0", "indices", uuid, "1", "index")); err != nil {
		t.Fatal(err)
	}
	server.Ask(t, http.MethodPost, "/sharded/_open?wait_for_active_shards=0", "")
	defer server.Ask(t, http.MethodDelete, "/sharded", "")
	server.Ask(t, http.MethodGet, "/_cluster/health/sharded?wait_for_active_shards=1&timeout=50s", "")
	if rows, err := scan(t, "sharded", "n"); err == nil || connector.ClassOf(err) != connector.Transient {
		t.Errorf("the scan returned %d rows and %v", rows, err)
	}

	v, err := sourceSpec.Read(json.RawMessage(`{"url":"` + server.URL() + `","index":"sharded"}`))
	if err != nil {
		t.Fatal(err)
	}
	l, err := openLookup(t.Context(), env(nil), v, []string{"n"}, databasetest.Schema)
	if err != nil {
		t.Fatal(err)
	}
	keys := databasetest.Rows(0, 20)
	defer keys.Release()
	if _, _, err := l.Find(connector.For(t.Context(), connector.Caller{Once: true}), keys); err == nil || connector.ClassOf(err) != connector.Transient {
		t.Errorf("the lookup returned %v", err)
	}
}
