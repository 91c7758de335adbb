package elastic

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	elastictest.Stop()
	os.Exit(code)
}

func env(dial connectortest.Dial) connector.Env {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return connector.Env{Log: slog.New(slog.DiscardHandler), Dial: dial}
}

// sinkOf opens a sink with options, as the planner would.
func sinkOf(t testing.TB, dial connectortest.Dial, url, options string, rows *schema.Schema, g connector.Guarantee) connector.Sink {
	t.Helper()
	v, err := sinkSpec.Read(json.RawMessage(`{"url":"` + url + `","timeout":"5m",` + options + `}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := aboutSink(v, rows); err != nil {
		t.Fatal(err)
	}
	s, err := openSink(t.Context(), env(dial), v, rows, connector.SinkPlan{Guarantee: g})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func sourceOf(t testing.TB, url, options string, rows *schema.Schema) connector.Source {
	t.Helper()
	v, err := sourceSpec.Read(json.RawMessage(`{"url":"` + url + `","timeout":"5m",` + options + `}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSource(t.Context(), env(nil), v, rows)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestConformanceSuites(t *testing.T) {
	server := elastictest.Shared(t)
	for i, key := range []string{"", `,"key":"n"`} {
		index, next := "", 0
		begin := func(suite string) {
			index = fmt.Sprintf("%s-%d", suite, i)
			server.Ask(t, http.MethodPut, "/"+index, `{"mappings":{"properties":{"n":{"type":"long"}}}}`)
		}
		cut := func(t *testing.T, dial connectortest.Dial) connector.Sink {
			return sinkOf(t, dial, server.URL(), `"index":"`+index+`","batch_size":"1100b"`+key, databasetest.Schema, connector.ExactlyOnce)
		}
		source := func(t *testing.T) connector.Source {
			return sourceOf(t, server.URL(), `"index":"`+index+`","key":"n"`, databasetest.Schema)
		}
		c := connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink {
				return sinkOf(t, nil, server.URL(), `"index":"`+index+`"`+key, databasetest.Schema, connector.ExactlyOnce)
			},
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(t *testing.T) (rows []string) {
				server.Ask(t, http.MethodPost, "/"+index+"/_refresh", "")
				r, err := source(t).Open(t.Context(), connector.Split{ID: "0/1"}, nil)
				if err != nil {
					t.Fatal(err)
				}
				f, err := r.Next(t.Context())
				for ; err == nil; f, err = r.Next(t.Context()) {
					rows = append(rows, databasetest.Lines(f.Batch)...)
				}
				if !errors.Is(err, io.EOF) {
					t.Fatal(err)
				}
				return rows
			},
		}
		begin("sink")
		connectortest.Sink(t, c)
		connectortest.LimitedSource(t, source)
		if key == "" {
			begin("rollback")
			rollback := connectortest.RollbackCase{SinkCase: c, Snapshot: func(t *testing.T) func() { return saveIndexes(t, server, index, marksIndex) }}
			rollback.Open = func(t *testing.T) connector.Sink {
				return sinkOf(t, nil, server.URL(), `"index":"`+index+`","require_marks":true`, databasetest.Schema, connector.ExactlyOnce)
			}
			connectortest.SinkRollback(t, rollback)
		}
		begin("cut")
		connectortest.SinkCut(t, cut, c)
		if key != "" { // it has a hundred thousand rows
			begin("rescaled")
			connectortest.SinkRescaled(t, c)
		}
	}
}

// saveIndexes copies indexes with the versions of their documents, and returns a function that restores them.
func saveIndexes(t *testing.T, server *elastictest.Server, indexes ...string) (restore func()) {
	clone := func(from, to string) {
		server.Ask(t, http.MethodPut, "/"+from+"/_settings", `{"index.blocks.write":true}`)
		server.Ask(t, http.MethodPost, "/"+from+"/_clone/"+to+"?wait_for_active_shards=1", `{"settings":{"index.blocks.write":null}}`)
		server.Ask(t, http.MethodPut, "/"+from+"/_settings", `{"index.blocks.write":null}`)
	}
	for _, index := range indexes {
		clone(index, "saved-"+index)
	}
	return func() {
		for _, index := range indexes {
			server.Ask(t, http.MethodDelete, "/"+index, "")
			clone("saved-"+index, index)
		}
	}
}

// The last write of a key wins, wherever it was prepared and however late an earlier write is repeated.
func TestDocumentsAreReplacedAndLookedUp(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("id:int32,c:utf8,name:utf8?,tags:list<utf8>?,at:timestamp?")
	for _, g := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		index := "people-" + strings.ReplaceAll(string(g), "_", "-")
		sink := sinkOf(t, nil, server.URL(), `"index":"`+index+`","key":"c;id","gzip":true`, columns, g)
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"id":1,"c":"x","name":"Ada","tags":["a","b"],"at":"2024-02-29T12:00:00Z"}`, `{"id":2,"c":"x","name":"Emmy"}`, `{"id":3,"c":"a|b\\","name":"Sofja"}`))
		databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"id":1,"c":"x","name":"Ada L."}`, `-{"id":2,"c":"x"}`, `-{"id":9,"c":"x"}`))
		databasetest.Same(t, server.Documents(t, index, "id"), []string{`x|1 {"id":1,"c":"x","name":"Ada L.","tags":null,"at":null}`, `a\|b\\|3 {"id":3,"c":"a|b\\","name":"Sofja","tags":null,"at":null}`})
		v, err := sourceSpec.Read(json.RawMessage(`{"url":"` + server.URL() + `","index":"` + index + `","key":"c;id"}`))
		if err != nil {
			t.Fatal(err)
		}
		l, err := openLookup(t.Context(), env(nil), v, []string{"id", "c"}, schema.MustParse("name:utf8,id:int64"))
		if err != nil {
			t.Fatal(err)
		}
		keys := databasetest.Made(t, schema.MustParse("a:int64,b:utf8?"), `{"a":1,"b":"x"}`, `{"a":2,"b":"x"}`, `{"a":1}`, `{"a":3,"b":"a|b\\"}`)
		b, of, err := l.Find(t.Context(), keys)
		if err != nil || !slices.Equal(of, []int32{0, 3}) {
			t.Fatalf("%v, %v", of, err)
		}
		databasetest.Same(t, databasetest.Lines(b), []string{`{"name":"Ada L.","id":1}`, `{"name":"Sofja","id":3}`})
		keys.Release()
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Checkpoint IDs restart when a pipeline is deleted and recreated. Its writes must still replace the existing documents.
func TestARecreatedPipelineOverwritesOlderDocuments(t *testing.T) {
	server := elastictest.Shared(t)
	write := func(born int64, checkpoint uint64, lines ...string) connector.Transaction {
		t.Helper()
		sink := sinkOf(t, nil, server.URL(), `"index":"born","key":"n"`, databasetest.Schema, connector.ExactlyOnce)
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: fmt.Sprint("p", born), Sink: "s", Born: born})
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			b := databasetest.Made(t, databasetest.Schema, line)
			err = errors.Join(err, w.Write(b))
			b.Release()
		}
		txn, prepared := w.Prepare(t.Context(), checkpoint)
		if err := errors.Join(err, prepared, sink.Publish(t.Context(), txn), w.Close()); err != nil {
			t.Fatal(err)
		}
		return txn
	}
	const year = 365 * 24 * 3600 * 1_000_000
	old := write(50*year, 1_000_000, `{"n":1,"s":"old"}`, `{"n":2,"s":"old"}`)
	write(51*year, 1, `{"n":1,"s":"new"}`, `-{"n":2}`)
	late := sinkOf(t, nil, server.URL(), `"index":"born","key":"n"`, databasetest.Schema, connector.ExactlyOnce)
	if err := late.Publish(t.Context(), old); err != nil { // by a process that was paused
		t.Fatal(err)
	}
	databasetest.Same(t, server.Documents(t, "born", "n"), []string{`1 {"n":1,"s":"new"}`})
}

// One invalid document in a hundred is rejected alone, even if the server accepts only small requests.
func TestARejectedDocumentDoesNotAffectOthers(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("id:int64,n:utf8?,country:utf8?,text:utf8?")
	for _, g := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		index := "strict-" + strings.ReplaceAll(string(g), "_", "-")
		for _, country := range []string{"no", "se"} {
			server.Ask(t, http.MethodPut, "/"+index+"-"+country, `{"mappings":{"properties":{"n":{"type":"integer"},"text":{"type":"text","index":false}}}}`)
		}
		var lines []string
		for i := range 100 {
			n, country, text := fmt.Sprint(i), "NO", "x"
			switch i {
			case 10:
				n = "ten"
			case 20:
				country = ""
			case 30:
				country = "a b"
			case 40:
				text = strings.Repeat("x", elastictest.MaxRequest)
			case 50, 51, 52:
				country, text = "se", strings.Repeat("x", elastictest.MaxRequest/3)
			}
			lines = append(lines, fmt.Sprintf(`{"id":%d,"n":"%s","country":%s,"text":"%s"}`, i, n, strings.ReplaceAll(`"`+country+`"`, `""`, "null"), text))
		}
		sink := sinkOf(t, nil, server.URL(), `"index":"`+index+`-{country}","key":"id","batch_size":"100MB"`, columns, g)
		refused := databasetest.Put(t, sink, 1, databasetest.Made(t, columns, lines...))
		want := map[string]string{`{"id":10,`: "failed to parse field [n]", `{"id":20,`: "column country is NULL", `{"id":30,`: "must not contain", `{"id":40,`: "exceeds the server's request size limit"}
		for _, text := range refused {
			at := text[:strings.Index(text, ",")+1]
			if want[at] == "" || !strings.Contains(text, want[at]) {
				t.Errorf("%s: refused: %.30s … %s", g, text, text[max(0, len(text)-300):])
			}
			delete(want, at)
		}
		if len(want) > 0 {
			t.Errorf("%s: not refused: %v", g, want)
		}
		server.Ask(t, http.MethodPost, "/"+index+"-*/_refresh", "")
		if got := server.Ask(t, http.MethodGet, "/"+index+"-*/_count?filter_path=count", ""); got != `{"count":96}` {
			t.Errorf("%s: %s", g, got)
		}
	}
}

func TestADataStreamAndIndexesByDay(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("`@timestamp`:timestamp,level:utf8")
	server.Ask(t, http.MethodPut, "/_index_template/logs", `{"index_patterns":["logs-app*"],"data_stream":{}}`)
	rows := func() *batch.Batch {
		return databasetest.Made(t, columns, `{"@timestamp":"2024-02-29T23:59:59.9Z","level":"warn"}`, `{"@timestamp":"2024-03-01T00:00:00Z","level":"info"}`)
	}
	for _, g := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		stream := "logs-app-" + strings.ReplaceAll(string(g), "_", "-")
		databasetest.Put(t, sinkOf(t, nil, server.URL(), `"index":"`+stream+`"`, columns, g), 1, rows())
		if got := server.Documents(t, stream, "@timestamp"); len(got) != 2 || !strings.HasSuffix(got[1], ` {"@timestamp":"2024-03-01T00:00:00Z","level":"info"}`) {
			t.Errorf("%s: %q", g, got)
		}
	}
	databasetest.Put(t, sinkOf(t, nil, server.URL(), `"index":"daily-{@timestamp:yyyy.MM.dd}-{level}"`, columns, connector.ExactlyOnce), 1, rows())
	for _, index := range []string{"daily-2024.02.29-warn", "daily-2024.03.01-info"} {
		if got := server.Documents(t, index, "@timestamp"); len(got) != 1 {
			t.Errorf("%s: %q", index, got)
		}
	}
	for options, want := range map[string]string{`"index":"logs-app-x","key":"level"`: "remove the key", `"index":"logs-app-y"`: "add a column with that name"} {
		of := columns
		if strings.HasSuffix(want, "name") {
			of = databasetest.Schema
		}
		sink := sinkOf(t, nil, server.URL(), options, of, connector.ExactlyOnce)
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "p"})
		if err != nil {
			t.Fatal(err)
		}
		b := rows()
		if of != columns {
			b.Release()
			b = databasetest.Rows(0, 1)
		}
		err = w.Write(b)
		b.Release()
		txn, prepared := w.Prepare(t.Context(), 1)
		if err := errors.Join(err, prepared, w.Close()); err != nil {
			t.Fatal(err)
		}
		if err := sink.Publish(t.Context(), txn); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", options, err)
		}
	}
}

// The sink retries while the server is unavailable, and when connections break during a request.
func TestAnUnavailableServerIsRetried(t *testing.T) {
	server := elastictest.Shared(t)
	for _, g := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		var conns []net.Conn
		refusals := 0
		sink := sinkOf(t, func(ctx context.Context, network, address string) (net.Conn, error) {
			if refusals > 0 {
				refusals--
				return nil, errors.New("it is away")
			}
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			conns = append(conns, c)
			return c, err
		}, server.URL(), `"index":"away-`+strings.ReplaceAll(string(g), "_", "-")+`","key":"n"`, databasetest.Schema, g)
		databasetest.Put(t, sink, 1, databasetest.Rows(0, 100))
		for _, c := range conns {
			_ = c.Close()
		}
		refusals = 5
		databasetest.Put(t, sink, 2, databasetest.Rows(50, 100))
		if got := server.Documents(t, "away-"+strings.ReplaceAll(string(g), "_", "-"), "n"); len(got) != 150 || refusals > 0 {
			t.Errorf("%s: %d documents, %d refusals were not met", g, len(got), refusals)
		}
	}
}

// script answers _bulk requests in order, and records them.
type script struct {
	mu      sync.Mutex
	answers []string // a status and a body
	bodies  []string
}

func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	user, password, _ := r.BasicAuth()
	switch {
	case r.Header.Get("Authorization") != "ApiKey a2V5" && (user != "weir" || password != "right"):
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, "Unauthorized")
		return
	case r.URL.Path == "/":
		_, _ = io.WriteString(w, `{"version":{"number":"8.17.0"}}`)
		return
	}
	body := io.Reader(r.Body)
	if r.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(r.Body)
	}
	text, _ := io.ReadAll(body)
	s.bodies = append(s.bodies, string(text))
	code, answer := 200, `{"errors":false}`
	if len(s.answers) > 0 {
		_, _ = fmt.Sscan(s.answers[0], &code)
		answer, s.answers = s.answers[0][4:], s.answers[1:]
	}
	w.WriteHeader(code)
	_, _ = io.WriteString(w, answer)
}

// listening is a test whose context receives the reasons for retries.
type listening struct {
	testing.TB
	ctx context.Context
}

func (l listening) Context() context.Context { return l.ctx }

// Only the rows that a busy server rejects are sent again.
func TestOnlyTemporarilyRejectedRowsAreResent(t *testing.T) {
	s := &script{answers: []string{
		`503 {"error":{"type":"x","reason":"no master"},"status":503}`,
		`200 {"errors":true,"items":[{"create":{"status":201}},{"create":{"status":429,"error":{"type":"es_rejected_execution_exception","reason":"full"}}},{"create":{"status":403,"error":{"type":"cluster_block_exception","reason":"disk"}}}]}`,
		`200 {"errors":true,"items":[{"create":{"status":409,"error":{"type":"version_conflict_engine_exception","reason":"exists"}}},{"create":{"status":400,"error":{"type":"document_parsing_exception","reason":"no","caused_by":{"type":"y","reason":"why"}}}}]}`,
	}}
	live := httptest.NewServer(s)
	defer live.Close()
	gone := httptest.NewServer(s)
	gone.Close() // the other node is tried
	var heard []string
	sink := sinkOf(t, nil, live.URL+";"+gone.URL, `"index":"i","api_key":"a2V5","gzip":true`, databasetest.Schema, connector.AtLeastOnce)
	ctx := connector.WithRetryListener(t.Context(), func(reason string) { heard = append(heard, reason) })
	refused := databasetest.Put(listening{t, ctx}, sink, 1, databasetest.Rows(0, 3))
	databasetest.Same(t, refused, []string{`{"n":2,"s":"text 2"} the server rejected the document: no: why`})
	line := func(n int) string { return fmt.Sprintf("{\"create\":{}}\n{\"n\":%d,\"s\":\"text %d\"}\n", n, n) }
	databasetest.Same(t, s.bodies, []string{line(0) + line(1) + line(2), line(0) + line(1) + line(2), line(1) + line(2)})
	if last := len(heard) - 1; last < 2 || heard[last] != "" || !strings.Contains(heard[last-1], "full") && !strings.Contains(heard[last-1], "disk") {
		t.Errorf("heard %q", heard)
	}
}

func TestErrorsAreReportedBeforeAnyRowIsWritten(t *testing.T) {
	live := httptest.NewServer(&script{})
	defer live.Close()
	secure := httptest.NewTLSServer(&script{})
	defer secure.Close()
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }))
	defer other.Close()
	for _, c := range []struct{ url, options, want string }{
		{live.URL, `"index":"i"`, "requires authentication"},
		{live.URL, `"index":"i","username":"weir","password":"wrong"`, "authentication failed for weir"},
		{live.URL, `"index":"i","username":"weir","password":"right"`, ""},
		{secure.URL, `"index":"i"`, "signed by an unknown authority"},
		{strings.Replace(live.URL, "http:", "https:", 1), `"index":"i"`, "change the URL to http://"},
		{other.URL, `"index":"i"`, "neither Elasticsearch nor OpenSearch"},
	} {
		_, err := sinkOf(t, nil, c.url, c.options, databasetest.Schema, connector.ExactlyOnce).Open(t.Context(), connector.WriterID{})
		if (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
	columns := schema.MustParse("id:int64,country:utf8,ts:timestamp,o:struct<a:int64>")
	for _, c := range []struct{ options, want string }{
		{`"url":"search:9200","index":"i"`, "invalid server URL"},
		{`"url":"http://me:secret@s","index":"i"`, "must not contain credentials"},
		{`"url":"http://s","index":"i","username":"x","api_key":"y"`, "cannot be combined with the username option"},
		{`"url":"http://s","index":"i","ca":"x"`, "expected PEM data"},
		{`"url":"http://s","index":"I"`, "lowercase letters"},
		{`"url":"http://s","index":"-i"`, "must start with a letter"},
		{`"url":"http://s","index":"i-{id"`, "missing closing brace"},
		{`"url":"http://s","index":"i-{land}"`, `column "land" not found`},
		{`"url":"http://s","index":"i-{ts}"`, "{ts:yyyy.MM.dd}"},
		{`"url":"http://s","index":"i-{country:yyyy}"`, "is not a date or timestamp"},
		{`"url":"http://s","index":"i-{ts:week}"`, "invalid date format"},
		{`"url":"http://s","index":"i-{o}"`, "cannot be part of an index name"},
		{`"url":"http://s","index":"i-{country}-{ts|yyyy-MM-dd}"`, ""},
		{`"url":"http://s","index":"i","batch_size":"1GB"`, "and 100 MiB"},
	} {
		v, err := sinkSpec.Read(json.RawMessage("{" + c.options + "}"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := aboutSink(v, columns); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
}

// If a row's key does not determine its index, an update would leave the old document behind.
func TestUpsertsRequireAnIndexThatTheKeyDetermines(t *testing.T) {
	columns := schema.MustParse("id:int64,country:utf8")
	for options, want := range map[string][]connector.Mode{
		`"index":"i"`:                              {connector.Append},
		`"index":"i","key":"id"`:                   {connector.Upsert, connector.Append},
		`"index":"i-{country}","key":"id"`:         {connector.Append},
		`"index":"i-{country}","key":"country;id"`: {connector.Upsert, connector.Append},
	} {
		v, err := sinkSpec.Read(json.RawMessage(`{"url":"http://s",` + options + `}`))
		if err != nil {
			t.Fatal(err)
		}
		if traits, err := aboutSink(v, columns); err != nil || !slices.Equal(traits.Takes, want) {
			t.Errorf("%s: %q, %v", options, traits.Takes, err)
		}
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add([]byte(`{"errors":true,"items":[{"index":{"status":400,"error":{"type":"x","reason":"y"}}}]}`), 400)
	f.Add([]byte(`{"error":"text","status":500}`), 500)
	f.Add([]byte(`{"errors":true,"items":[{"index":null}]}`), 413)
	f.Fuzz(func(t *testing.T, text []byte, code int) {
		v, err := sinkSpec.Read(json.RawMessage(`{"url":"http://s","index":"i"}`))
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := sinkConfig(v, databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		if said := cfg.Server.refusal("s", code, text).Error(); strings.ContainsAny(said, "\r\n") || len(said) > 1000 {
			t.Errorf("%q becomes %q", text, said)
		}
		l := &link{cfg: &cfg}
		s, err := l.Plan(t.Context(), databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		b := databasetest.Rows(0, 1)
		defer b.Release()
		again, _, err := s.(*statements).settle(b, []waiting{{0, 0, 0}}, nil, text)
		if len(again) > 0 && err == nil {
			t.Errorf("%q has rows sent again, and does not say why", text)
		}
	})
}
