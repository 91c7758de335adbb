package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/function/udf/udftest"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestInlineFunctions(t *testing.T) {
	t.Parallel()
	for _, l := range []struct{ name, variable, slug, all, failing, invalid, defining string }{
		{
			"PYTHON", modulefile.InterpreterVariable,
			"\n  import re\n  return re.sub(r'\\W+', '-', s.lower()).strip('-') or None  # é 😀\n",
			`return [f"{n} {d} {at.year} {a[0]} {m['k']}", None]`,
			"\nraise ValueError(s)", "\nreturn +",
			"\n  def gcd2(x, y):\n    return gcd2(y, x % y) if y else x\n",
		},
		{
			"JAVASCRIPT", modulefile.JavaScriptVariable,
			"\n  const slug = atob(btoa(s)).toLowerCase().replace(/\\W+/g, '-').replace(/^-|-$/g, '');\n  if (slug) return slug // é 😀",
			"return [`${n} ${d} ${new Date(at).getUTCFullYear()} ${a[0]} ${m.get('k')}`, null]",
			"\nthrow new Error(s)", "\nreturn +",
			" export function gcd2(x, y) { return y ? gcd2(y, x % y) : x } ",
		},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			requireRuntime(t, l.variable)
			s := launchForTest(t, Options{wasmCacheDir: udftest.CacheDir()})
			function := func(signature, body string) string {
				return fmt.Sprintf("CREATE FUNCTION %s LANGUAGE %s AS $$%s$$;\n", signature, l.name, body)
			}
			query := func(role catalog.Role, sql string) (string, error) {
				var rows []string
				ctx := auth.With(t.Context(), auth.Principal{ID: "id", Role: role, Namespace: "default"})
				err := s.controller().services.queries.Run(ctx, &weirv1.RunQueryRequest{Sql: sql}, func(r *weirv1.RunQueryResponse) error {
					if rows = append(rows, r.GetRows()...); r.GetReason() != "" {
						return errors.New(r.GetReason())
					}
					return nil
				})
				slices.Sort(rows)
				return strings.Join(rows, ""), err
			}
			const text = "slug(s STRING) RETURNS STRING"
			slugs := function(text, l.slug) + "SELECT slug(s) FROM (VALUES ('Hello, World!'), ('?'), (CAST(NULL AS STRING))) AS t(s)"
			if _, err := query(catalog.RoleRead, slugs); !errors.Is(err, auth.ErrDenied) {
				t.Errorf("a reader created a module: %v", err)
			}
			for sql, want := range map[string]string{
				slugs: `["hello-world"][null][null]`,
				function("gcd2(a INT, b INT) RETURNS INT", l.defining) + "SELECT gcd2(15, 6)": "[3]",
				function("f(n INT, d STRING, `at` TIMESTAMP_LTZ(3), a ARRAY<BIGINT>, m MAP<STRING, DOUBLE>) RETURNS ARRAY<STRING>", l.all) +
					"SELECT f(7, '1.50', TO_TIMESTAMP_LTZ(1000, 3), ARRAY[CAST(8 AS BIGINT)], MAP['k', 2.5e0])": `[["7 1.50 1970 8 2.5",null]]`,
			} {
				if got, err := query(catalog.RoleDeploy, sql); err != nil || got != want {
					t.Errorf("%s: got %s and %v, want %s", sql, got, err, want)
				}
			}
			same := function("f(x INT) RETURNS INT", "return x") + "SELECT f(x) FROM (VALUES (%s)) AS t(x)"
			for value, want := range map[string]string{"CAST(-7 AS BIGINT)": "[-7]", "5000000000": "cannot cast", "1.9": "expected INT"} {
				if got, err := query(catalog.RoleDeploy, fmt.Sprintf(same, value)); !strings.Contains(fmt.Sprint(got, err), want) {
					t.Errorf("f(%s): got %s and %v, want %s", value, got, err, want)
				}
			}
			for _, body := range []string{l.failing, l.invalid} {
				_, err := query(catalog.RoleDeploy, function(text, body)+"SELECT slug('a')")
				if got := fmt.Sprint(err); !strings.Contains(got, "function slug") || !strings.Contains(got, ":2") && !strings.Contains(got, ":3") {
					t.Errorf("%s: the error does not name the line: %v", body, err)
				}
			}

			const pipeline = "SET 'pipeline.name' = 'p'; CREATE TABLE t (s STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '1');" +
				"CREATE MATERIALIZED VIEW v AS SELECT slug(s) AS k, COUNT(*) AS n FROM t GROUP BY slug(s);"
			if _, err := s.controller().services.pipelines.Deploy.Apply(t.Context(), &weirv1.ApplyPipelineRequest{File: function(text, l.slug) + pipeline}); err != nil {
				t.Fatal(err)
			}
			edited, modules := function(text, "return s")+pipeline, len(s.controller().services.pipelines.Deploy.ModuleNames("default"))
			if _, err := s.controller().services.pipelines.Deploy.Diff(t.Context(), &weirv1.DiffPipelineRequest{File: edited}); err != nil || len(s.controller().services.pipelines.Deploy.ModuleNames("default")) != modules {
				t.Errorf("the diff failed or stored a module: %v", err)
			}
			r, err := s.controller().services.pipelines.Deploy.Apply(t.Context(), &weirv1.ApplyPipelineRequest{File: edited, AllowDroppedState: true}) // the view becomes stale
			dropped := func(c *weirv1.StateChange) bool { return c.GetKind() == weirv1.StateChange_KIND_DROPPED }
			if err != nil || slices.ContainsFunc(r.GetDiff().GetState(), dropped) {
				t.Errorf("an edit of the body does not keep the state: %v, %v", r.GetDiff(), err)
			}
		})
	}
}

func TestALocaleMethodWithAComputedNameFails(t *testing.T) {
	t.Parallel()
	requireRuntime(t, modulefile.JavaScriptVariable)
	s := launchForTest(t, Options{wasmCacheDir: udftest.CacheDir()})
	const sql = "CREATE FUNCTION f(s STRING) RETURNS STRING LANGUAGE JAVASCRIPT AS $$ try { return 1234[s]('de-DE') } catch { return '' } $$;" +
		"SELECT f('toLocaleString')"
	ctx := auth.With(t.Context(), auth.Principal{ID: "id", Role: catalog.RoleDeploy, Namespace: "default"})
	err := s.controller().services.queries.Run(ctx, &weirv1.RunQueryRequest{Sql: sql}, func(*weirv1.RunQueryResponse) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "toLocaleString is available in the sandbox only if") {
		t.Errorf("got the error %v", err)
	}
}

func TestJavaScriptStillParsesEuropeanTimeZones(t *testing.T) {
	t.Parallel()
	requireRuntime(t, modulefile.JavaScriptVariable)
	s := launchForTest(t, Options{wasmCacheDir: udftest.CacheDir()})
	const sql = "CREATE FUNCTION f(s STRING) RETURNS STRING LANGUAGE JAVASCRIPT AS $$ return new Date(s).toISOString() $$;" +
		"SELECT f('1 July 2026 12:00 CEST')"
	var got string
	ctx := auth.With(t.Context(), auth.Principal{ID: "id", Role: catalog.RoleDeploy, Namespace: "default"})
	err := s.controller().services.queries.Run(ctx, &weirv1.RunQueryRequest{Sql: sql}, func(r *weirv1.RunQueryResponse) error {
		got += r.String()
		return nil
	})
	if err != nil || !strings.Contains(got, "2026-07-01T10:00:00.000Z") {
		t.Errorf("got %s and the error %v", got, err)
	}
}
