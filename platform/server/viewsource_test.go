package server

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestAStreamingQueryFollowsAViewThroughABackfill(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	const script = "CREATE MATERIALIZED VIEW totals AS SELECT k, SUM(id) AS total FROM events WHERE k <> '%s' GROUP BY k;"
	a.apply("p", fmt.Sprintf(script, "none"), false)
	a.publish(`{"k":"a","id":1}`, `{"k":"b","id":2}`)
	a.await("SELECT COUNT(*) FROM totals", "[[2]]")
	response := a.open("POST /v1/sql?format=ndjson", `{"sql":"SELECT k, 10 * total FROM totals WHERE k = 'a'","follow":true}`)
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	expect := func(want ...string) {
		t.Helper()
		for _, line := range want {
			for lines.Scan() && lines.Text() == "" {
			}
			if !strings.HasPrefix(lines.Text(), line) {
				t.Fatalf("got %q, want %s", lines.Text(), line)
			}
		}
	}
	expect(`{"columns":`, `{"op":"insert","row":["a",10]}`)
	a.publish(`{"k":"a","id":4}`)
	expect(`{"op":"update_before","row":["a",10]}`, `{"op":"update_after","row":["a",50]}`)
	a.apply("p", fmt.Sprintf(script, "a"), true)
	expect(`{"op":"delete","row":["a",50]}`)
}

func TestAPipelineReadsAViewThatFitsItsTable(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", "CREATE MATERIALIZED VIEW totals AS SELECT k, SUM(id) AS total FROM events GROUP BY k; CREATE MATERIALIZED VIEW plain AS SELECT k, ARRAY[id] AS ids FROM events;", false)
	a.publish(`{"k":"a","id":1}`, `{"k":"a","id":1}`, `{"k":"a","id":2}`, `{"id":3}`)
	script := func(name, view, columns string) string {
		return fmt.Sprintf("CREATE TABLE v (%s) WITH ('connector' = 'view', 'view' = '%s'); CREATE MATERIALIZED VIEW %s AS SELECT * FROM v;", columns, view, name)
	}
	read := func(name, view, columns string) { a.apply(name, script(name, view, columns), false) }
	read("copied", "plain", "k STRING")
	a.await("SELECT * FROM copied ORDER BY k", `[[null],["a"],["a"],["a"]]`)
	read("nested", "plain", "k STRING, ids ARRAY<BIGINT>")
	a.await("SELECT ids[1] AS id FROM nested ORDER BY id", `[[1],[1],[2],[3]]`)
	for _, c := range []struct{ view, columns, want string }{
		{"totals", "k STRING, total INT", "column total of view totals has type BIGINT"},
		{"totals", "k STRING, n BIGINT", "column n not found in view totals"},
		{"totals", "k STRING, total BIGINT, PRIMARY KEY (total) NOT ENFORCED", "has the key (k), but the table's primary key is (total)"},
		{"plain", "k STRING, PRIMARY KEY (k) NOT ENFORCED", "view plain has no unique key"},
	} {
		request := &weirv1.ApplyPipelineRequest{File: "SET 'pipeline.name' = 'misfit';" + script("misfit", c.view, c.columns)}
		_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL()).ApplyPipeline(a.ctx, connect.NewRequest(request))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.columns, err, c.want)
		}
	}
	for i, c := range []struct{ view, columns, want string }{
		{"totals", "k STRING NOT NULL", "column k of view totals contains NULL"},
		{"nothing", "k STRING", `materialized view "nothing" not found`},
	} {
		name := fmt.Sprint("wrong", i)
		read(name, c.view, c.columns)
		p := &catalog.Pipeline{}
		for ; p.Job.Error == nil; p, _ = a.controller().raft.View().PipelineNamed(catalog.DefaultNamespace, name) {
			if a.ctx.Err() != nil {
				t.Fatalf("%s: the pipeline does not fail", c.columns)
			}
			time.Sleep(20 * time.Millisecond)
		}
		if got := fmt.Sprint(*p.Job.Error); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.columns, got, c.want)
		}
	}
}
