package boundaries

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/server"
)

// weirServer is a server for the tests that involve SQL, views or the HTTP API.
type weirServer struct {
	server.Server
	dir string
}

var weir = connectortest.Real[weirServer]{
	Create: func() (weirServer, string) {
		dir := must(os.MkdirTemp("", "weir-boundaries-"))
		return weirServer{must(server.Start(context.Background(), server.Options{
			DataDir: dir, Listen: "127.0.0.1:0", LogBytes: 1 << 32, LetterBytes: 1 << 20, Log: slog.New(slog.DiscardHandler),
		})), dir}, ""
	},
	End: func(w weirServer) {
		w.Close()
		os.RemoveAll(w.dir)
	},
}

// request sends a POST request, or a GET request if the body is nil, and returns the decoder of the response.
func request(t *testing.T, path string, body any) *json.Decoder {
	r := must(http.NewRequestWithContext(t.Context(), http.MethodGet, weir.Shared(t).URL()+path, nil))
	if body != nil {
		r = must(http.NewRequestWithContext(t.Context(), http.MethodPost, r.URL.String(), bytes.NewReader(must(json.Marshal(body)))))
		r.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(r)
	noError(t, err)
	t.Cleanup(func() { response.Body.Close() })
	if response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%.300s %.300s: %s", path, fmt.Sprint(body), must(io.ReadAll(response.Body)))
	}
	return json.NewDecoder(response.Body)
}

func parseRows(types []model.Type, rows []json.RawMessage) []model.Row {
	return mapSlice(rows, func(_ int, row json.RawMessage) model.Row { return must(model.ParseJSON(types, row)) })
}

// fetchRows returns the rows of a query or a lookup.
func fetchRows(t *testing.T, types []model.Type, path string, body any) []model.Row {
	var response struct{ Rows []json.RawMessage }
	noError(t, request(t, path, body).Decode(&response))
	return parseRows(types, response.Rows)
}

func query(t *testing.T, types []model.Type, sql string) []model.Row {
	return fetchRows(t, types, "/v1/sql", object{"sql": sql})
}

// start applies a script as a pipeline with a name.
func start(t *testing.T, name, script string) (weirv1connect.PipelineServiceClient, error) {
	pipelines := weirv1connect.NewPipelineServiceClient(http.DefaultClient, weir.Shared(t).URL())
	script = fmt.Sprintf("SET 'pipeline.name' = '%s'; SET 'execution.runtime-mode' = 'streaming'; SET 'execution.checkpointing.interval' = '100 ms';\n%s", name, script)
	if _, err := pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script})); err != nil {
		return nil, fmt.Errorf("%w in %s", err, script)
	}
	t.Cleanup(func() {
		pipelines.StopPipeline(context.Background(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: name, Force: true}))
		pipelines.DeletePipeline(context.Background(), connect.NewRequest(&weirv1.DeletePipelineRequest{Name: name}))
	})
	return pipelines, nil
}

// runScript runs a script with bounded input to its end, and returns its dead letters.
func runScript(t *testing.T, name, script string) outcome {
	pipelines, err := start(t, name, script)
	for deadline := time.Now().Add(timeout); err == nil; time.Sleep(20 * time.Millisecond) {
		all := must(pipelines.ListPipelines(t.Context(), connect.NewRequest(&weirv1.ListPipelinesRequest{}))).Msg.GetPipelines()
		switch p := all[slices.IndexFunc(all, func(p *weirv1.Pipeline) bool { return p.GetName() == name })]; {
		case p.GetState() == "finished":
			letters := must(pipelines.ListDeadLetters(t.Context(), connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: name}))).Msg.GetLetters()
			return outcome{rejected: mapSlice(letters, func(_ int, l *weirv1.DeadLetter) string { return fmt.Sprintf("%s in %s", l.GetReason(), l.GetValue()) })}
		case p.GetError() != "" || time.Now().After(deadline):
			err = fmt.Errorf("the pipeline is %s: %s in %s", p.GetState(), p.GetError(), script)
		}
	}
	return outcome{err: err}
}

// createTable returns the definition of an endpoint. The option key becomes the primary key.
func (e endpoint) createTable(name string, columns []string) string {
	with := []string{"'connector' = " + literal(e.kind)}
	for _, option := range slices.Sorted(maps.Keys(e.options)) {
		if value := e.options[option]; option == "key" {
			columns = append(columns, "PRIMARY KEY ("+value+") NOT ENFORCED")
		} else if value != "" {
			with = append(with, literal(option)+" = "+literal(value))
		}
	}
	if len(columns) > 0 {
		name += " (" + strings.Join(columns, ", ") + ")"
	}
	return fmt.Sprintf("CREATE TABLE %s WITH (%s);\n", name, strings.Join(with, ", "))
}

func (tb *table) sqlColumns() []string {
	return mapSlice(tb.schema().Names(), func(i int, name string) string {
		return "`" + name + "` " + tb.weir[i].String() + map[bool]string{true: " NOT NULL"}[i == 0]
	})
}

// readWithSQL is the reader that materializes a query. The planner decides which columns are decoded.
func readWithSQL(t *testing.T, e endpoint, tb *table, columns []int) outcome {
	names := mapSlice(columns, func(_, i int) string { return "`" + tb.schema().Fields[i].Name + "`" })
	return selectFrom(t, e.createTable("t", tb.sqlColumns()), names, mapSlice(columns, func(_, i int) model.Type { return tb.weir[i] }))
}

func selectFrom(t *testing.T, definition string, columns []string, types []model.Type) outcome {
	view := uniqueName()
	out := runScript(t, view, fmt.Sprintf("%sCREATE MATERIALIZED VIEW %s AS SELECT %s FROM t;", definition, view, strings.Join(columns, ", ")))
	if out.err == nil {
		out.rows = query(t, types, "SELECT * FROM "+view)
	}
	return out
}

// inputTable returns the definition of a table t that contains the rows.
func inputTable(t *testing.T, tb *table) string {
	lines := mapSlice(tb.rows, func(_ int, row model.Row) string { return jsonWriter{plain: true}.object("c", tb.weir, row) })
	return directory(t, options{"format": "json"}, map[string][]byte{"rows": []byte(strings.Join(lines, "\n"))}).createTable("t", tb.sqlColumns())
}

// insertWithSQL returns the transfer in which INSERT casts the values to the inferred columns of a database table.
func insertWithSQL(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		s, name := open(t, g, tb), uniqueName()
		s.create()
		secrets := weirv1connect.NewSecretServiceClient(http.DefaultClient, weir.Shared(t).URL())
		_, err := secrets.SetSecret(t.Context(), connect.NewRequest(&weirv1.SetSecretRequest{Name: name, Value: []byte(s.options["password"])}))
		sink := s.with(options{"password": "${secret:" + name + "}", "create_table": ""}).createTable("sink", nil)
		out := runScript(t, name, inputTable(t, tb)+sink+"INSERT INTO sink SELECT * FROM t;")
		out.rows, out.err = s.rows(), errors.Join(err, out.err)
		return out
	}
}

// createdTables checks that a sink creates its table as it is declared, even if its first query returns no NULL.
func createdTables(t *testing.T, _ sample.Generator) {
	tb := &table{weir: []model.Type{bigint, text}, nullable: true, rows: []model.Row{{int64(0), nil}}}
	for _, e := range []endpoint{{kind: "iceberg", options: options{"path": t.TempDir()}}, {kind: "sqlite", options: options{"path": t.TempDir() + "/db", "table": "t"}}} {
		script := inputTable(t, tb) + e.createTable("sink", tb.sqlColumns()) + "INSERT INTO sink SELECT c0, 'a' FROM t;"
		runScript(t, uniqueName(), script).expect(t, script, nil, 0)
		e.append(t, tb.schema(), tb.rows).expect(t, script, nil, 0)
	}
}
