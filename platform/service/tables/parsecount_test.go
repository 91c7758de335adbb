package tables_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// countParses returns how often a function parses a text that contains a marker.
func countParses(marker string, f func()) int64 {
	var n atomic.Int64
	defer syntax.ObserveParses(func(text string) {
		if strings.Contains(text, marker) {
			n.Add(1)
		}
	})()
	f()
	return n.Load()
}

func TestASubmittedScriptIsParsedOnce(t *testing.T) {
	u, s := start(t, t.TempDir())
	defer s.Close()
	file := filepath.Join(t.TempDir(), "sold.jsonl")
	if err := os.WriteFile(file, []byte(`{"id":1,"price":2.5,"city":"Oslo"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	u.weir("topic", "create", "sold")
	u.weir("topic", "publish", "sold", "--file", file)
	u.wants(orders+"; CREATE VIEW dear AS SELECT id FROM orders WHERE price > 3", "created view dear")
	client := weirv1connect.NewPipelineServiceClient(http.DefaultClient, u.url)
	const inferredTable = "CREATE TABLE t WITH ('connector' = 'topic', 'topic' = 'sold', 'format' = 'json');"
	for _, c := range []struct {
		name, tables, from string
		want               int64
	}{
		{"declared", orders + ";", "orders", 1},
		{"persistent", "", "dear", 1},
		{"of_view", "", "declared", 1},
		{"of_topic", "", "sold", 1},
		{"inferred", inferredTable, "t", 2}, // the inserted columns move the positions of the query
	} {
		marker := "marker_" + c.name
		script := "SET 'pipeline.name' = '" + c.name + "';" + c.tables + "CREATE MATERIALIZED VIEW " + c.name + " AS SELECT id, COUNT(*) AS " + marker + " FROM " + c.from + " GROUP BY id"
		got := countParses("COUNT(*) AS "+marker, func() {
			if _, err := client.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script})); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		})
		if got != c.want {
			t.Errorf("%s: parsed %d times, want %d", c.name, got, c.want)
		}
	}
	got := countParses("AS marker_query", func() {
		stream, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, u.url).Run(t.Context(), connect.NewRequest(&weirv1.RunQueryRequest{Sql: "SELECT id AS marker_query FROM dear"}))
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		if !stream.Receive() { // the query is planned before its first response
			t.Error(stream.Err())
		}
	})
	if got != 1 {
		t.Errorf("a query was parsed %d times, want once", got)
	}
}
