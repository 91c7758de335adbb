package server

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// checkWorkflowsByID uses the plain HTTP API of a server that runs test/script, with one suspended handler.
func checkWorkflowsByID(ctx context.Context, t *testing.T, url string) {
	t.Helper()
	const flow, text = "/v1/workflows/test/script/", "io.weir/text"
	for _, c := range []struct {
		request, typename, body, want string
		eventually                    bool
	}{
		{request: "GET " + flow + "x", want: `"not_found"`},
		{request: "GET " + flow + "b?wait=1s", want: "its result is not retained"},
		{request: "POST " + flow + "x/start?cron=0+0+30+2+*", typename: text, want: "matches no date"},
		{request: "POST " + flow + "x/signal", typename: "test/typo", want: "its signals are: test/signal"},
		{request: "POST " + flow + "x/start", typename: text, body: "bank hi;post;publish half;signal", want: `{"created":true,"state":"running","ended":false}`},
		{request: "GET " + flow + "x", want: `"awaiting":"signal test/signal","progress":"half"`, eventually: true},
		{request: "POST " + flow + "x/signal", typename: "test/signal", body: strings.Repeat("é", 1<<18), want: "{}"},
		{request: "GET " + flow + "x?wait=5m", want: `{"state":"completed","ended":true,"result":"done"`},
		{request: "POST " + flow + "x/start", typename: text, want: `{"created":false,"state":"completed","ended":true,"result":"done"`},
		{
			request: "POST /v1/sql", body: `{"sql":"SELECT step, kind, attempts, http_status, LEFT(output, 5), CHAR_LENGTH(output) FROM weir_workflow_steps WHERE id = 'x' ORDER BY step"}`,
			want: `[[1,"call",1,null,"hi #1",5],[2,"request",1,200,null,null],[3,"signal",0,null,"ééééé",2049]]`,
		},
		{request: "POST " + flow + "y/start?wait=5m&delay=2s", typename: text, body: "post", want: `{"created":true,"state":"completed"`},
		{request: "POST " + flow + "p/start", typename: text, body: "need bank decline", want: `"created":true`},
		{request: "POST " + flow + "d1/start", typename: text, body: "signal;block d2", want: `"created":true`},
		{request: "POST " + flow + "d2/start", typename: text, body: "block d1", want: `"created":true`},
		{request: "POST " + flow + "d1/signal", typename: "test/signal", want: "{}"},
		{request: "POST /weir.v1.PipelineService/ExplainPipeline", body: `{"name":"flows"}`, want: "test/script/d1 awaits test/script/d2, which awaits test/script/d1", eventually: true},
		{request: "GET /metrics", want: `weir_workflows_paused{namespace="default",pipeline="flows",type="test/script"} 1`, eventually: true},
		{request: "GET /metrics", want: `weir_workflows_suspended{namespace="default",pipeline="flows",type="test/script"} 3`},
		{request: "POST " + flow + "p/cancel?force=true", want: "{}"},
		{request: "GET " + flow + "p?wait=5m", want: `{"state":"terminated"`},
		{request: "POST /v1/sql", body: `{"sql":"SELECT state, COUNT(*) FROM weir_workflows GROUP BY state ORDER BY state"}`, want: `[["completed",2],["running",3],["terminated",1]]`},
	} {
		began := time.Now()
		for got := ""; !strings.Contains(got, c.want); time.Sleep(10 * time.Millisecond) {
			if got != "" && !c.eventually {
				t.Fatalf("%s %.100s: got %.1000s, want %s", c.request, c.body, got, c.want)
			}
			method, path, _ := strings.Cut(c.request, " ")
			r, _ := http.NewRequestWithContext(ctx, method, url+path, strings.NewReader(c.body))
			r.Header = http.Header{"Content-Type": {"application/json"}, "Weir-Typename": {c.typename}}
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatalf("%v after %v in this step; the last response was %.1000s", err, time.Since(began), got)
			}
			body, _ := io.ReadAll(response.Body)
			_ = response.Body.Close()
			got = response.Status + " " + strings.ReplaceAll(string(body), "\n", "")
		}
	}
}
