package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// application uses a server with a topic named events as an application does.
type application struct {
	*process
	t   *testing.T
	ctx context.Context //nolint:containedctx // bounds the test
	dir string
}

func startApplication(t *testing.T) *application {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	a := &application{t: t, ctx: ctx, dir: t.TempDir()}
	a.launch()
	t.Cleanup(func() {
		cancel()
		a.check(a.Close())
	})
	_, err := weirv1connect.NewTopicServiceClient(http.DefaultClient, a.URL()).CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "events", Partitions: 2}))
	a.check(err)
	return a
}

func (a *application) launch() {
	a.t.Helper()
	var err error
	a.process, err = launch(a.ctx, Options{DataDir: a.dir, Listen: "127.0.0.1:0", Postgres: "127.0.0.1:0", LogBytes: 1 << 30})
	a.check(err)
}

func (a *application) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// apply applies a pipeline whose statements read the table events.
func (a *application) apply(name, statements string, backfill bool) {
	a.t.Helper()
	file := "SET 'pipeline.name' = '" + name + "'; SET 'execution.checkpointing.interval' = '50 ms';" +
		"CREATE TABLE events (k STRING, id BIGINT, amount DECIMAL(30, 2)) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" + statements
	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL()).ApplyPipeline(a.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file, Backfill: backfill}))
	a.check(err)
}

// open sends "METHOD path". Headers are names and values in turn.
func (a *application) open(line, body string, headers ...string) *http.Response {
	a.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(a.ctx, method, a.URL()+path, strings.NewReader(body))
	a.check(err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(r)
	a.check(err)
	return response
}

var varyingFields = regexp.MustCompile(`"notes":\[[^]]*\],?|,"checkpoint":\d+`)

// exchange returns the status and the body of a response, without the fields that vary.
func (a *application) exchange(line, body string) string {
	a.t.Helper()
	response := a.open(line, body)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	a.check(err)
	return fmt.Sprintf("%d %s", response.StatusCode, varyingFields.ReplaceAllString(strings.TrimSpace(string(text)), ""))
}

func (a *application) publish(values ...string) {
	a.t.Helper()
	if got := a.exchange("POST /v1/topics/events/batch", `{"value":`+strings.Join(values, `}{"value":`)+"}"); !strings.HasPrefix(got, "200") {
		a.t.Fatal(got)
	}
}

// await repeats a query until its rows are the wanted ones.
func (a *application) await(sql, rows string) {
	a.t.Helper()
	for got := ""; !strings.HasSuffix(got, `"rows":`+rows+"}"); got = a.exchange("POST /v1/sql", sql) {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-a.ctx.Done():
			a.t.Fatalf("%s: got %s, want %s", sql, got, rows)
		}
	}
}

func TestViewsAndSQLOverPlainHTTP(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", `CREATE MATERIALIZED VIEW totals AS SELECT SUM(amount) AS total, k, id FROM events GROUP BY k, id;
		CREATE MATERIALIZED VIEW ids AS SELECT id FROM events GROUP BY id; CREATE MATERIALIZED VIEW plain AS SELECT id FROM events;`, false)
	values := []string{`{"k":"it's","id":9007199254740993,"amount":1234567890123456789012.35}`, `{"id":-1,"amount":1}`}
	for i := range 5000 {
		values = append(values, fmt.Sprintf(`{"k":"x","id":%d,"amount":1}`, i))
	}
	a.publish(values...)
	a.await("SELECT COUNT(*) FROM plain", "[[5002]]")
	const sql, large = "POST /v1/sql", `{"total":1234567890123456789012.35,"k":"it's","id":9007199254740993}`
	for _, c := range []struct{ line, body, want string }{
		{"GET /v1/views", "", `200 {"name":"plain","pipeline":"p","columns":[{"name":"id","type":"BIGINT"}],"key":[]}`},
		{"GET /v1/views/totals/rows?" + url.Values{"key": {`["it's",9007199254740993]`, `["x",-5]`, `[null,-1]`}}.Encode(), "", `200 {"rows":[` + large + `,{"total":1.00,"k":null,"id":-1}]}`},
		{"GET /v1/views/ids/rows?key=7&key=7&key=3", "", `200 {"rows":[{"id":7},{"id":3}]}`},
		{"GET /v1/views/ids/rows?key=seven", "", "400 expected int64"},
		{"GET /v1/views/ids/rows", "", "400 at least one key"},
		{"GET /v1/views/ids/rows?" + strings.Repeat("key=1&", 1001), "", "413 the limit is 1000"},
		{"GET /v1/views/totals/rows?key=x", "", "400 expected 2"},
		{"GET /v1/views/plain/rows?key=1", "", "400 has no unique key"},
		{"GET /v1/views/ids/changes?cursor=7", "", "400 invalid cursor"},
		{"GET /v1/views/ids/changes?key=seven", "", "400 expected int64"},
		{"GET /v1/views/nothing/changes", "", `404 not found in namespace default"`},
		{sql, `{"sql":"SELECT total FROM totals WHERE k = $1 AND id = $2","parameters":["it's",9007199254740993]}`, `200 {"columns":[{"name":"total","type":"DECIMAL(38, 2)"}],"rows":[[1234567890123456789012.35]]}`},
		{sql, `{"sql":"SELECT $1 + 0.01, $2, 1-$3, $4 IS NULL, CAST(1 AS DOUBLE) / 0","parameters":[12345678901234567890.10,"'; --",-5,null]}`, `200 "rows":[[12345678901234567890.11,"'; --",6,true,"Infinity"]]`},
		{sql, `{"sql":"SELECT id FROM ids WHERE id IN ($1) ORDER BY id","parameters":[[9,8,-4]]}`, `200 "rows":[[8],[9]]`},
		{sql, "SELECT COUNT(*) FROM (SELECT id FROM ids WHERE MOD(id, 2) = 0 LIMIT 2000 OFFSET 100)", `200 "rows":[[2000]]`},
		{sql + "?format=ndjson", "SELECT id FROM ids WHERE id = 1", `200 {"columns":[{"name":"id","type":"BIGINT"}]}` + "\n" + `{"op":"insert","row":[1]}` + "\n" + `{"end":{}}`},
		{sql, "SELECT 1 / id FROM ids", "400 by zero"},
		{sql, "SELECT nothing FROM ids", "400 invalid query: line 1, column 8"},
		{sql, `{"sql":"SELECT $1"}`, "400 no value was supplied for placeholder $1"},
		{sql, `{"sql":"SELECT $1","parameters":[{}]}`, "400 parameter 1 must be"},
		{sql, `{"sql":"SELECT * FROM events","follow":true}`, "400 format=ndjson"},
		{sql, strings.Repeat(" ", 1<<20+1), "413 exceeds the limit"},
	} {
		status, text, _ := strings.Cut(c.want, " ")
		if got := a.exchange(c.line, c.body); !strings.HasPrefix(got, status) || !strings.Contains(got, text) {
			t.Errorf("%.80s %.200s:\n got %s\nwant %s", c.line, c.body, got, c.want)
		}
	}
}

// An edited view keeps its state, whose columns then differ from the view's.
func TestAnEditedViewServesItsCurrentColumns(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", "CREATE MATERIALIZED VIEW totals AS SELECT k, SUM(id) AS total, COUNT(*) AS n, MAX(id) AS most FROM events GROUP BY k;", false)
	a.publish(`{"k":"a","id":2}`, `{"k":"a","id":3}`)
	s := a.subscribe("totals/changes")
	s.await(1, `{"k":"a","total":5,"n":2,"most":3}`)
	a.apply("p", "CREATE MATERIALIZED VIEW totals AS SELECT MAX(id) AS most, k, SUM(id) AS total FROM events GROUP BY k;", false)
	const want = `{"most":3,"k":"a","total":5}`
	s.await(2, want)
	a.await("SELECT * FROM totals WHERE k = 'a'", `[[3,"a",5]]`)
	if got := a.exchange("GET /v1/views/totals/rows?key=a", ""); got != `200 {"rows":[`+want+`]}` {
		t.Errorf("got %s, want %s", got, want)
	}
}
