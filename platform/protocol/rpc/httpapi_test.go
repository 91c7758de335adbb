package rpc_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// request sends "METHOD path" to the plain HTTP API. Headers are names and values in turn.
func (w *world) request(t *testing.T, line, body string, headers ...string) *http.Response {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, w.url+path, strings.NewReader(body))
	must(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	a, err := trusting().Do(r)
	must(t, err)
	t.Cleanup(func() { _ = a.Body.Close() })
	return a
}

// exchange returns the status and the body of a response.
func (w *world) exchange(t *testing.T, line, body string, headers ...string) string {
	t.Helper()
	a := w.request(t, line, body, headers...) //nolint:bodyclose // closed by request
	text, err := io.ReadAll(a.Body)
	must(t, err)
	return fmt.Sprintf("%d %s", a.StatusCode, strings.TrimSpace(string(text)))
}

func TestPlainHTTPHasTheAccessRulesOfConnect(t *testing.T) {
	g := newGuardedWith(t, func(d *rpc.Deps) {
		d.Views = views.New(views.Options{Node: d.Node, List: d.Pipelines.Views})
		d.Queries = query.New(query.Options{
			Topics: d.Topics, Views: d.Views, Pipelines: d.Pipelines.Deploy,
			Limits: func(string) catalog.MemoryLimits { return catalog.MemoryLimits{} },
		})
	})
	must(t, propose(t, g.world, &catalog.CreateNamespace{At: 1, Name: "team"}))
	_, err := g.topics.Create(t.Context(), &weirv1.CreateTopicRequest{Namespace: "team", Name: "records", Partitions: 1})
	must(t, err)
	tokens := []string{"", g.token(catalog.RoleWorker, "", 0), g.token(catalog.RoleDeploy, "default", 0), g.token(catalog.RoleRead, "team", 0), g.token(catalog.RoleDeploy, "team", 0)}
	for _, c := range []struct{ line, body, want string }{
		{"GET /v1/openapi.json", "", "200 200 200 200 200"},
		{"POST /v1/topics/records", "1", "401 403 403 403 200"},
		{"POST /v1/topics/records%2Frecords", "1", "401 403 403 403 404"},
		{"POST /v1/topics/records/batch", `{"value":1}`, "401 403 403 403 200"},
		{"GET /v1/topics/records/records", "", "401 403 403 200 200"},
		{"POST /v1/sql", "SHOW TABLES", "401 403 403 200 200"},
		{"GET /v1/views", "", "401 403 403 200 200"},
		{"GET /v1/views/v/rows?key=1", "", "401 403 403 404 404"},
		{"GET /v1/views/v/changes", "", "401 403 403 404 404"},
	} {
		line := strings.Replace(c.line+"?", "key=1?", "key=1&", 1) + "namespace=team"
		var got []string
		for _, token := range tokens {
			var headers []string
			if token != "" {
				headers = []string{"Authorization", "Bearer " + token}
			}
			status, body, _ := strings.Cut(g.exchange(t, line, c.body, headers...), " ")
			if got = append(got, status); status != "200" && !json.Valid([]byte(body)) {
				t.Errorf("%s: the error is not JSON: %s", line, body)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %s, want %s", line, got, c.want)
		}
	}

	expiring := []string{"Authorization", "Bearer " + g.token(catalog.RoleRead, "team", time.Hour)}
	stream := g.request(t, "GET /v1/topics/records/records?namespace=team&from=end&follow", "", expiring...) //nolint:bodyclose // closed by request
	g.later(2 * time.Hour)
	g.exchange(t, "POST /v1/topics/records?namespace=team", "1", "Authorization", "Bearer "+tokens[4])
	if text, err := io.ReadAll(stream.Body); err != nil || !strings.HasPrefix(strings.TrimSpace(string(text)), `{"error":{"code":"unauthenticated"`) {
		t.Errorf("after its token has expired, a stream continues with %s, %v", text, err)
	}
}

func TestBatchesArePublishedAndReadBack(t *testing.T) {
	w := newWorld(t)
	w.createTopic(t, "t", 1)
	records := []string{
		`{"key":"ann","value":{"n":9007199254740993},"headers":{"h":"v"},"time":"2026-01-02T03:04:05.000006Z"`,
		`{"key_base64":"/w==","value_text":"a\nb","time":"2026-01-02T03:04:05Z"`,
		`{"value_base64":"AP8=","time":"1970-01-01T00:00:00Z"`,
		`{"value_text":"","time":"0001-01-01T00:00:00Z"`,
		`{"key":"ann","tombstone":true,"time":"2026-01-02T03:04:05Z"`,
	}
	const publish = "POST /v1/topics/t/batch"
	for _, c := range []struct{ line, body, key, want string }{
		{publish, "[" + strings.Join(records, "},") + "}]", "", `200 {"stored":5,"duplicates":0}`},
		{publish, strings.Join(records[:2], "}\r\n") + "}", "k", `200 {"stored":2,"duplicates":0}`}, // as if the request was interrupted
		{publish, strings.Join(records, "}\n") + "}\n", "k", `200 {"stored":5,"duplicates":2}`},
		{publish, `[{"value":1},{"key":"a"}]`, "", "400 record 1: specify exactly one of"},
		{publish, `[{"value":1},{"n":1}]`, "", "400 unknown field"},
		{publish, `[{"value":1}`, "", "400 unexpected end of JSON input"},
		{publish, `{"value":1}]`, "", "400 malformed JSON"},
		{publish, `[{"value":1}] [{"value":2}]`, "", "400 malformed JSON"},
		{publish, `{"key":5,"value":1}`, "", "400 key cannot be a JSON number"},
		{publish, `{"key":"","value":1}`, "", "400 the key is empty"},
		{publish, strings.Repeat(`{"value":1}`, 10_001), "", "413 limit of 10000 records"},
		{publish + "?key=a", `{"value":1}`, "", "400 unknown parameter"},
		{"GET /v1/topics/t/records?from=yesterday", "", "", "400 invalid position"},
		{"GET /v1/topics/t/records?from=99", "", "", "410 beyond the last sequence"},
		{"POST /v1/topics/t?key=a;b", "", "", "400 invalid query string"},
		{"POST /v1/topics/t?source=a;namespace=team", "", "", "400 invalid query string"},
		{"POST /v1/topics/t?namespace=100%", "", "", "400 invalid query string"},
		{"GET /v1/topics/t/records?from=1;limit=1", "", "", "400 invalid query string"},
		{"GET /v1/topics/t/records?limit=0", "", "", "400 invalid limit"},
		{"GET /v1/topics/u/records", "", "", "404 no such topic"},
	} {
		status, text, _ := strings.Cut(c.want, " ")
		if got := w.exchange(t, c.line, c.body, "Idempotency-Key", c.key); !strings.HasPrefix(got, status) || !strings.Contains(got, text) {
			t.Errorf("%s %.60s: got %s, want %s", c.line, c.body, got, c.want)
		}
	}

	// Every request reads one record, from the cursor of the one before.
	cursor := "start"
	for i := range 2 * len(records) {
		got := strings.TrimPrefix(w.exchange(t, "GET /v1/topics/t/records?limit=1&from="+cursor, ""), "200 ")
		var record struct{ Cursor string }
		must(t, json.Unmarshal([]byte(got), &record))
		if cursor = record.Cursor; !strings.HasPrefix(got, records[i%len(records)]+`,"partition":0`) {
			t.Errorf("record %d is %s", i, got)
		}
	}
	events := bufio.NewScanner(w.request(t, "GET /v1/topics/t/records?follow=true&from=start&format=eventsource", "", "Last-Event-ID", cursor).Body) //nolint:bodyclose // closed by request
	next := func() string {
		for events.Scan() && events.Text() == "" {
		}
		return events.Text()
	}
	if got := next(); got != "id: "+cursor {
		t.Errorf("the stream starts with %q", got)
	}
	w.exchange(t, publish, `{"value": [1,`+"\n"+`2]}`)
	if id, data := next(), next(); !strings.HasPrefix(id, "id: ") || !strings.HasPrefix(data, `data: {"value":[1,2],`) {
		t.Errorf("the next event is %q %q", id, data)
	}
	close(w.closing)
	if name, data := next(), next(); name != "event: error" || !strings.Contains(data, `"code":"unavailable"`) {
		t.Errorf("at shutdown, the stream ends with %q %q", name, data)
	}
}
