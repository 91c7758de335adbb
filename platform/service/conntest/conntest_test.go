package conntest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const columns = "city:utf8?,n:int64"

func operatorOf(t *testing.T, id, kind, connector string, options map[string]any) jobgraph.Operator {
	t.Helper()
	config, err := json.Marshal(map[string]any{"connector": connector, "options": options})
	if err != nil {
		t.Fatal(err)
	}
	o := jobgraph.Operator{ID: id, Kind: kind, Config: config, Inputs: []string{columns}}
	if kind == source.Kind {
		o.Inputs, o.Outputs = nil, []string{columns}
	}
	return o
}

func TestConnectionTestsWriteNothing(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	good := write("good.jsonl", strings.Repeat(`{"city":"Oslo","n":1}`+"\n", 10))
	bad := write("bad.jsonl", `{"city":"Oslo","n":"many"}`+"\n")
	misspelt := write("misspelt.jsonl", strings.Repeat(`{"town":"Oslo","n":1}`+"\n", 3))
	empty := write("empty.jsonl", "")
	var asked []string
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.Method)
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer web.Close()
	list := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`[{"city":"Oslo","n":1},{"city":"Bergen","n":2}]`))
	}))
	defer list.Close()
	away := httptest.NewServer(nil)
	away.Close()
	out := filepath.Join(dir, "new/folder") + "/"
	for _, c := range []struct {
		operator jobgraph.Operator
		saw, err string
		rows     int
	}{
		{operatorOf(t, "good", source.Kind, "file", map[string]any{"path": good}), "3 records were read", "", 3},
		{operatorOf(t, "misspelt", source.Kind, "file", map[string]any{"path": misspelt}), "3 records were read, without a value for city", "", 3},
		{operatorOf(t, "empty", source.Kind, "file", map[string]any{"path": empty}), "no records are available yet", "", 0},
		{operatorOf(t, "made", source.Kind, "datagen", nil), "3 records were read", "", 3},
		{operatorOf(t, "bad", source.Kind, "file", map[string]any{"path": bad}), "", "bad.jsonl:1 cannot be read: column \"n\"", 0},
		{operatorOf(t, "missing", source.Kind, "file", map[string]any{"path": filepath.Join(dir, "none")}), "", "no such file", 0},
		{operatorOf(t, "folder", sink.Kind, "file", map[string]any{"path": out}), "the directory will be created", "", 0},
		{operatorOf(t, "no-folder", sink.Kind, "file", map[string]any{"path": good + "/x/"}), "", "not a directory", 0},
		{operatorOf(t, "list", source.Kind, "http", map[string]any{"url": list.URL, "poll_interval": "1h"}), "2 records were read", "", 2},
		{operatorOf(t, "away", source.Kind, "http", map[string]any{"url": away.URL, "poll_interval": "1h"}), "", "connection refused", 0},
		{operatorOf(t, "web", sink.Kind, "http", map[string]any{"url": web.URL, "token": "right"}), "is reachable", "", 0},
		{operatorOf(t, "stranger", sink.Kind, "http", map[string]any{"url": web.URL, "token": "wrong"}), "", "rejected the token or headers", 0},
	} {
		s := New(Options{
			Plan: func(context.Context, string, string) (string, *jobgraph.Graph, error) {
				return "default", &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{c.operator}}}}, nil
			},
			Env:  func() connectors.Environment { return connectors.Environment{} },
			Hide: func(text string) string { return text },
		})
		r, err := s.Run(t.Context(), &weirv1.TryConnectorsRequest{})
		if err != nil || len(r.GetTrials()) != 1 {
			t.Fatalf("%s: %v %v", c.operator.ID, r, err)
		}
		got := r.GetTrials()[0]
		if !strings.Contains(got.GetResult(), c.saw) || !strings.Contains(got.GetProblem(), c.err) || strings.Contains(got.GetProblem(), "trying again") || (got.GetProblem() == "") != (c.err == "") || len(got.GetRows()) != c.rows {
			t.Errorf("%s: %v", c.operator.ID, got)
		}
	}
	if _, err := os.Stat(filepath.Dir(filepath.Clean(out))); err == nil {
		t.Error("a folder was made")
	}
	if strings.Join(asked, " ") != "HEAD HEAD" {
		t.Errorf("the web server was asked for %v", asked)
	}
}
