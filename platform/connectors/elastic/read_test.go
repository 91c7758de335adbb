package elastic

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// lookUp returns the documents of an index whose key n is 1.
func lookUp(t *testing.T, index string, rows *schema.Schema) ([]string, error) {
	t.Helper()
	v, err := sourceSpec.Read(json.RawMessage(`{"url":"` + elastictest.Shared(t).URL() + `","timeout":"5m","index":"` + index + `"}`))
	if err != nil {
		t.Fatal(err)
	}
	l, err := openLookup(t.Context(), env(nil), v, []string{"n"}, rows)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	keys := databasetest.Made(t, schema.MustParse("n:int64"), `{"n":1}`)
	defer keys.Release()
	b, _, err := l.Find(t.Context(), keys)
	return databasetest.Lines(b), err
}

func TestLookupRequiresOneUnfilteredIndex(t *testing.T) {
	server := elastictest.Shared(t)
	server.Ask(t, http.MethodPut, "/one-a", `{"aliases":{"one-plain":{},"one-both":{},"one-filtered":{"filter":{"term":{"s":"b"}}}}}`)
	server.Ask(t, http.MethodPut, "/one-b", `{"aliases":{"one-both":{}}}`)
	server.Ask(t, http.MethodPut, "/one-a/_doc/1", `{"s":"a"}`) // the key is stored only in the ID
	server.Ask(t, http.MethodPut, "/_index_template/one-stream", `{"index_patterns":["one-stream"],"data_stream":{}}`)
	server.Ask(t, http.MethodPut, "/_data_stream/one-stream", "")
	defer server.Ask(t, http.MethodDelete, "/_data_stream/one-stream", "")
	for _, index := range []string{"one-a", "one-plain"} {
		got, err := lookUp(t, index, databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, got, []string{`{"n":1,"s":"a"}`})
	}
	for index, want := range map[string]string{
		"one-*": "requires a single index", "one-a,one-b": "requires a single index", "one-both": "more than one index",
		"one-filtered": "has a filter", "one-stream": "data stream", "one-missing": "not found",
	} {
		if _, err := lookUp(t, index, databasetest.Schema); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", index, err, want)
		}
	}
}

func TestScansAndLookupsReturnStoredValues(t *testing.T) {
	server := elastictest.Shared(t)
	server.Ask(t, http.MethodPut, "/exact/_doc/1?refresh", `{"n":1,"d":99999999999999.99,"l":[1.234567890123456789],"u.name":"b","u":{"at.city":"c"},"v":{"w":2}}`)
	for columns, want := range map[string]string{
		"n:int64,d:decimal(16,2)":                           `{"n":1,"d":99999999999999.99}`,
		"n:int64,l:list<decimal(19,18)>":                    `{"n":1,"l":[1.234567890123456789]}`,
		"n:int64,u:struct<name:utf8,at:struct<city:utf8>?>": `{"n":1,"u":{"name":"b","at":{"city":"c"}}}`,
	} {
		rows := schema.MustParse(columns)
		got, err := lookUp(t, "exact", rows)
		if err != nil {
			t.Fatal(err)
		}
		r, err := sourceOf(t, server.URL(), `"index":"exact","key":"n"`, rows).Open(t.Context(), connector.Split{ID: "0/1"}, nil)
		for err == nil {
			var f connector.Fetch
			f, err = r.Next(t.Context())
			got = append(got, databasetest.Lines(f.Batch)...)
		}
		if !connector.AtEnd(err) {
			t.Fatal(err)
		}
		databasetest.Same(t, got, []string{want, want})
	}
}

func TestScanRejectsKeysOfDifferentTypes(t *testing.T) {
	server := elastictest.Shared(t)
	for _, kind := range []string{"long", "keyword"} {
		server.Ask(t, http.MethodPut, "/mixed-"+kind, `{"mappings":{"properties":{"n":{"type":"`+kind+`"}}}}`)
	}
	if _, err := scan(t, "mixed-*", "n"); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "(keyword, long)") {
		t.Errorf("got %v", err)
	}
}

func TestAScanResumesBetweenDocumentsWithEqualKeys(t *testing.T) {
	server := elastictest.Shared(t)
	for i, key := range "aabcccdd" {
		server.Ask(t, http.MethodPut, fmt.Sprint("/ties/_doc/", 9-i), fmt.Sprintf(`{"n":%d,"s":"<%c","k":1}`, i, key))
	}
	server.Ask(t, http.MethodPost, "/ties/_refresh", "")
	link := sourceOf(t, server.URL(), `"index":"ties","key":"s;k"`, schema.MustParse("n:int64,s:utf8,k:int64")).(*database.Scan).Link()
	link.Interrupt(t.Context())
	_, _, err := link.Open(t.Context())
	var last database.LastKey
	got := ""
	for err == nil && len(got) < 20 { // the scan restarts after every document
		var values, key [][]byte
		if err = link.Ask(t.Context(), last.Texts(), 0, 1); err == nil {
			values, key, err = link.Next()
		}
		if err == nil {
			got += string(values[0])
			last.Note(key, nil)
		}
	}
	if want := "10254376"; got != want || !connector.AtEnd(err) {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestAScanReturnsOneSnapshot(t *testing.T) {
	const rows = 2*pageRows + 10
	server := elastictest.Shared(t)
	for i, c := range []struct {
		moved   int // the document whose key changes after the first fetch
		expires bool
		skip    bool
		want    int // the number of distinct documents; 0 if the scan must fail
	}{
		{moved: 1, want: rows},
		{moved: rows - 1, want: rows},
		{moved: 1, expires: true},
		{moved: rows, expires: true, want: rows + 1}, // a new document with the last key
		{moved: rows - 1, expires: true, skip: true, want: rows - 1},
	} {
		index := fmt.Sprint("moving-", i)
		var bulk strings.Builder
		for n := range rows {
			fmt.Fprintf(&bulk, "{\"index\":{\"_id\":\"%d\"}}\n{\"n\":%[1]d,\"k\":%d}\n", n, n/3)
		}
		server.Ask(t, http.MethodPost, "/"+index+"/_bulk?refresh", bulk.String())
		options := `"index":"` + index + `","key":"k"` + map[bool]string{true: `,"on_data_lost":"skip"`}[c.skip]
		f := databasetest.Follow(t, sourceOf(t, server.URL(), options, schema.MustParse("n:int64,k:int64")), nil)
		limit := new(fetchsize.Limit)
		limit.Begin(10)
		first, err := f.Next(fetchsize.With(f.Ctx, limit))
		got, skipped := databasetest.Lines(first.Batch), false
		server.Ask(t, http.MethodPut, fmt.Sprintf("/%s/_doc/%d?refresh", index, c.moved), fmt.Sprintf(`{"n":%d,"k":%d}`, c.moved, map[bool]int{true: -1, false: rows}[c.moved == rows-1]))
		if c.expires {
			server.Ask(t, http.MethodDelete, "/_search/scroll/_all", "")
		}
		for err == nil {
			var next connector.Fetch
			next, err = f.Next(f.Ctx)
			got, skipped = append(got, databasetest.Lines(next.Batch)...), skipped || next.Skipped != nil
		}
		distinct := len(slices.Compact(databasetest.Sorted(got)))
		if c.want == 0 && !errors.As(err, new(*connector.DataLost)) || c.want > 0 && (!connector.AtEnd(err) || len(got) != c.want || distinct != c.want || skipped != c.skip) {
			t.Errorf("%+v: got %d rows, of which %d are distinct, skipped = %t, and then %v", c, len(got), distinct, skipped, err)
		}
		_ = f.Close()
		if stats := server.Ask(t, http.MethodGet, "/"+index+"/_stats/search", ""); !strings.Contains(stats, `"scroll_current":0`) {
			t.Errorf("%+v: the scroll is still open", c)
		}
	}
}
