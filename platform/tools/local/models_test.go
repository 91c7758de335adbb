package local

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// modelServer implements the parts of OpenAI's API that models use. A completion is the input in uppercase.
type modelServer struct {
	mu       sync.Mutex
	requests []string
}

func (s *modelServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body map[string]any
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil || r.Header.Get("Authorization") != "Bearer sk-0123456789" {
		http.Error(w, `{"error":{"message":"incorrect key `+r.Header.Get("Authorization")+`"}}`, http.StatusUnauthorized)
		return
	}
	canonical, _ := json.Marshal(body)
	s.mu.Lock()
	retry := slices.Contains(s.requests, string(canonical))
	s.requests = append(s.requests, string(canonical))
	s.mu.Unlock()
	if r.URL.Path == "/v1/embeddings" {
		_, _ = fmt.Fprintf(w, `{"data":[{"embedding":[%d,0.5]}]}`, len(body["input"].(string)))
		return
	}
	switch text := body["messages"].([]any)[1].(map[string]any)["content"].(string); {
	case text == "busy" && !retry:
		w.WriteHeader(http.StatusTooManyRequests)
	case text == "long":
		http.Error(w, `{"error":{"message":"too many tokens"}}`, http.StatusBadRequest)
	default:
		_, _ = fmt.Fprintf(w, `{"choices":[{"message":{"role":"assistant","content":%q}}]}`, strings.ToUpper(text))
	}
}

func modelScript(url, query string) string {
	return fmt.Sprintf(`CREATE TABLE reviews (id INT, text STRING, at TIMESTAMP(3), WATERMARK FOR at AS at) WITH ('connector' = 'topic', 'topic' = 'reviews', 'format' = 'json');
CREATE MODEL shout INPUT (prompt STRING) OUTPUT (content STRING) WITH ('provider' = 'openai', 'endpoint' = '%[1]s/v1/chat/completions',
  'api-key' = '${secret:model-key}', 'model' = 'chat', 'system-prompt' = 'Shout.', 'temperature' = '0.5', 'max-tokens' = '9', 'stop' = 'a,b');
CREATE TEMPORARY MODEL IF NOT EXISTS embed INPUT (prompt STRING COMMENT 'any text') OUTPUT (text ARRAY<FLOAT>) COMMENT 'vectors'
  WITH ('provider' = 'openai', 'endpoint' = '%[1]s/v1/embeddings', 'api-key' = '${secret:model-key}', 'model' = 'vec', 'dimension' = '2');
%s;`, url, query)
}

const reviews = `{"id":1,"text":"busy","at":"2026-01-01 00:00:01"}
{"id":2,"text":null,"at":"2026-01-01 00:00:02"}
{"id":3,"text":"long","at":"2026-01-01 00:00:03"}
{"id":4,"text":"ok","at":"2026-01-01 00:01:04"}
`

func TestPredict(t *testing.T) {
	t.Setenv("WEIR_SECRET_MODEL_KEY", "sk-0123456789")
	const completion = `{"max_tokens":9,"messages":[{"content":"Shout.","role":"system"},{"content":"ok","role":"user"}],"model":"chat","stop":["a","b"],"temperature":0.5}`
	for _, c := range []struct {
		name, query           string
		want                  []string
		requests, deadLetters int
		request               string
	}{
		{
			"completion", "SELECT id, content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text))",
			[]string{`{"id":1,"content":"BUSY"}`, `{"id":2,"content":null}`, `{"id":4,"content":"OK"}`}, 4, 1, completion,
		},
		{
			"a filter saves requests",
			"SELECT p.content FROM TABLE(ML_PREDICT(MODEL => MODEL shout, INPUT => TABLE reviews, ARGS => DESCRIPTOR(text), CONFIG => MAP['async', 'true', 'timeout', '5 min'])) AS p WHERE id = 4 AND content <> ''",
			[]string{`{"content":"OK"}`}, 1, 0, completion,
		},
		{
			"embedding of a completion",
			"CREATE VIEW loud AS SELECT * FROM ML_PREDICT(TABLE (SELECT text FROM reviews WHERE id IN (2, 4)), MODEL shout, DESCRIPTOR(text));" +
				"SELECT * FROM ML_PREDICT(TABLE loud, MODEL embed, DESCRIPTOR(content))",
			[]string{`{"text":null,"content":null,"text0":null}`, `{"text":"ok","content":"OK","text0":[2,0.5]}`},
			2, 0, `{"dimensions":2,"encoding_format":"float","input":"OK","model":"vec"}`,
		},
		{
			"window",
			"SET 'execution.runtime-mode' = 'streaming'; CREATE VIEW loud AS SELECT * FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text));" +
				"SELECT COUNT(*) AS n, MAX(content) AS content FROM TUMBLE(TABLE loud, DESCRIPTOR(at), INTERVAL '1' MINUTE) GROUP BY window_start, window_end",
			[]string{`{"n":2,"content":"BUSY"}`, `{"n":1,"content":"OK"}`}, 4, 1, completion,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			model := &modelServer{}
			server := httptest.NewServer(model)
			got, err := run(t, modelScript(server.URL, c.query), map[string]string{"": reviews})
			server.Close()
			if err != nil || !slices.Equal(got["result"], c.want) {
				t.Fatalf("got %q, %v; want %q", got, err, c.want)
			}
			if letters := got[""]; len(letters) != c.deadLetters || len(letters) > 0 && (!strings.Contains(letters[0], "too many tokens") || !strings.Contains(letters[0], `"sequence":3`)) {
				t.Errorf("dead letters: %q", letters)
			}
			if len(model.requests) != c.requests || !slices.Contains(model.requests, c.request) {
				t.Errorf("requests: %q; want %d, including %s", model.requests, c.requests, c.request)
			}
		})
	}
}

func TestAWrongKeyFailsTheRunWithoutShowingIt(t *testing.T) {
	t.Setenv("WEIR_SECRET_MODEL_KEY", "sk-wrong-key")
	server := httptest.NewServer(&modelServer{})
	defer server.Close()
	_, err := run(t, modelScript(server.URL, "SELECT * FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text))"), map[string]string{"": reviews})
	if err == nil || !strings.Contains(err.Error(), `status 401: "incorrect key Bearer [redacted]"`) {
		t.Errorf("got %v", err)
	}
}

func TestATestCaseStubsAModel(t *testing.T) {
	var rows []string
	err := Test(t.Context(), TestOptions{
		Pipeline: pipeline(t, modelScript("http://127.0.0.1:1", "SELECT content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text))")),
		Steps: []Step{
			{Response: []byte(`{"endpoint":"shout","json":{"choices":[{"message":{"content":"HI"}}]}}`)},
			{Record: []byte(`{"text":"hi","at":"2026-01-01 00:00:01"}`)},
		},
		Emit: func(r Row) { rows = append(rows, string(r.Line)) },
	})
	if want := []string{`{"content":"HI"}`}; err != nil || !slices.Equal(rows, want) {
		t.Errorf("got %q, %v; want %q", rows, err, want)
	}
}

func TestInvalidModels(t *testing.T) {
	script := modelScript("http://127.0.0.1:1", "SELECT * FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text))")
	for _, c := range []struct{ old, new, want string }{
		{"'openai'", "'other'", "invalid value for option 'provider'"},
		{"${secret:model-key}", "sk-plain", "invalid value for option 'api-key'"},
		{"'model' = 'chat', ", "", "missing the 'model' option"},
		{"'temperature'", "'temprature'", "option 'temprature' is not supported"},
		{"'max-tokens'", "'dimension'", "applies only to embedding models"},
		{"'Shout.'", "'${secret:model-key}'", "cannot reference a secret"},
		{"/chat/completions", "", "must end with /chat/completions"},
		{"http://", "ftp://", "must start with http:// or https://"},
		{"(content STRING)", "(content INT)", "must be one STRING or ARRAY<FLOAT> column"},
		{"MODEL shout,", "MODEL shut,", "model shut not found"},
		{"DESCRIPTOR(text)", "DESCRIPTOR(id)", "column id has type INT"},
		{"DESCRIPTOR(text)", "DESCRIPTOR(text), MAP['timeout', 'soon']", "invalid value for option 'timeout'"},
		{"SELECT * FROM ML_PREDICT(TABLE reviews", "SET 'execution.runtime-mode' = 'streaming'; SELECT * FROM ML_PREDICT(TABLE (SELECT MAX(text) AS text FROM reviews)", "requires an append-only input"},
	} {
		if _, err := run(t, strings.Replace(script, c.old, c.new, 1), map[string]string{"": ""}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q for %q: got %v, want %q", c.new, c.old, err, c.want)
		}
	}
}

func TestOnlyARequestedTruncationIsReturned(t *testing.T) {
	t.Setenv("WEIR_SECRET_MODEL_KEY", "sk-0123456789")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"choices":[{"finish_reason":"length","message":{"role":"assistant","content":"O"}}]}`)
	}))
	defer server.Close()
	const limit = "'max-tokens' = '9',"
	script := modelScript(server.URL, "SELECT content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text)) WHERE id IN (2, 4)")
	for options, want := range map[string]int{limit: 0, "": 1, "'allow-truncation' = 'true',": 0, "'allow-truncation' = 'false'," + limit: 1} {
		got, err := run(t, strings.Replace(script, limit, options, 1), map[string]string{"": reviews})
		if err != nil || len(got[""]) != want || len(got["result"]) != 2-want {
			t.Errorf("%s got %q, %v; want %d dead letters", options, got, err, want)
		}
	}
}
