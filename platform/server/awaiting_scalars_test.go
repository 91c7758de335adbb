package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestInlineFunctionsAwaitEndpoints(t *testing.T) {
	t.Parallel()
	for _, l := range []struct{ name, variable, body string }{
		{"PYTHON", modulefile.InterpreterVariable, `return (await api.get("/" + s)).text`},
		{"JAVASCRIPT", modulefile.JavaScriptVariable, `return (await api.get("/" + s)).text()`},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			requireRuntime(t, l.variable)
			var mu sync.Mutex
			var paths []string
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				paths = append(paths, r.URL.Path)
				_, _ = w.Write([]byte(r.Header.Get("X-Prefix") + strings.ToUpper(r.URL.Path[1:])))
			}))
			defer api.Close()
			s := launchForTest(t, Options{})
			function := fmt.Sprintf("CREATE FUNCTION shout(s STRING) RETURNS STRING LANGUAGE %s AS $$%s$$ "+
				"WITH ('endpoint.api.url' = '%s', 'endpoint.api.headers.X-Prefix' = '-');\n", l.name, l.body, api.URL)
			query := func(sql string) (rows []string, err error) {
				err = s.controller().services.queries.Run(t.Context(), &weirv1.RunQueryRequest{Sql: function + sql}, func(r *weirv1.RunQueryResponse) error {
					if rows = append(rows, r.GetRows()...); r.GetReason() != "" {
						return errors.New(r.GetReason())
					}
					return nil
				})
				return rows, err
			}
			const from = " FROM (VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd')) AS t(n, s)"
			rows, err := query("SELECT n, CASE WHEN n = 2 THEN s ELSE shout(shout(s)) END" + from + " WHERE n < 4 ORDER BY n")
			if got, want := strings.Join(rows, ""), `[1,"--A"][2,"b"][3,"--C"]`; err != nil || got != want {
				t.Errorf("got %s and %v, want %s", got, err, want)
			}
			reader := auth.With(t.Context(), auth.Principal{Role: catalog.RoleRead})
			if err := s.controller().services.queries.Run(reader, &weirv1.RunQueryRequest{Sql: function + "SELECT shout(s)" + from}, nil); !strings.Contains(fmt.Sprint(err), "call models or HTTP endpoints") {
				t.Errorf("a read token: %v", err)
			}
			mu.Lock()
			if slices.Sort(paths); !slices.Equal(paths, []string{"/-A", "/-C", "/a", "/c"}) {
				t.Errorf("the endpoint received %v", paths)
			}
			mu.Unlock()
			rows, err = query("SELECT COUNT(*)" + from + " WHERE n = 1 OR shout(s) = '-D'")
			if err != nil || !slices.Equal(rows, []string{"[2]"}) {
				t.Errorf("got %v and %v, want a count of 2", rows, err)
			}
			if _, err := query("SELECT shout(s || UUID())" + from); !strings.Contains(fmt.Sprint(err), "non-deterministic function UUID") {
				t.Errorf("a random argument: %v", err)
			}
			const pipeline = "SET 'pipeline.name' = 'p'; CREATE TABLE t (s STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '1');" +
				"CREATE TABLE o (s STRING) WITH ('connector' = 'blackhole'); INSERT INTO o SELECT shout(s) FROM "
			apply := func(file string) error {
				_, err := s.controller().services.pipelines.Deploy.Apply(t.Context(), &weirv1.ApplyPipelineRequest{File: file})
				return err
			}
			if err := apply(function + "SET 'pipeline.name' = 'counts';" +
				"CREATE TABLE t (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '50', 'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '25');" +
				"CREATE MATERIALIZED VIEW counts AS SELECT MOD(n, 2) AS k, shout('n' || CAST(COUNT(*) AS STRING)) AS c FROM t GROUP BY MOD(n, 2)"); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the view of an updating input", func() bool {
				rows, _ := query("SELECT * FROM counts ORDER BY k")
				return strings.Join(rows, "") == `[0,"-N12"][1,"-N13"]`
			})
			edited := strings.NewReplacer(`"/" + s`, `"/v2/" + s`, "'-'", "'+'").Replace(function)
			if err := errors.Join(apply(function+pipeline+"t"), apply(edited+pipeline+"t")); err != nil {
				t.Errorf("a new body and header do not keep the queue: %v", err)
			}
		})
	}
}
