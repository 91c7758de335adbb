package migrate

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func TestAScriptRevealsWrongResults(t *testing.T) {
	const (
		tables = "SET 'pipeline.name' = 'p';\nCREATE TABLE t (k INT, é INT) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');\n"
		keyed  = "CREATE TABLE u (k INT, é INT, PRIMARY KEY (k, é) NOT ENFORCED) WITH "
		view   = "CREATE MATERIALIZED VIEW v AS "
		mysql  = keyed + "('connector' = 'mysql-cdc', 'url' = 'mysql://localhost/a', 'username' = 'a', 'table-name' = 'u', 'server-time-zone' = "
	)
	for _, c := range []struct {
		version      planVersion
		script, want string
	}{
		{version1, view + "SELECT k FROM t WHERE é IN (SELECT k FROM t) AND k > (SELECT COUNT(*) FROM t)", ""},
		{version1, view + "SELECT k FROM t WHERE k = 1 OR é IN (SELECT k FROM t) OR é > (SELECT MAX(k) FROM t)", ""},
		{version1, view + "SELECT k FROM t WHERE k = 1 OR é IN (SELECT 1 / k FROM t)", "conditional"},
		{version1, view + "SELECT COALESCE(k, (SELECT k FROM t)) AS k FROM t", "conditional"},
		{version2, view + "SELECT COALESCE(k, (SELECT k FROM t)) AS k FROM t", ""},
		{version1, view + "SELECT k FROM t WHERE k in ( (select k FROM t))", "scalar subquery"},
		{version1, view + "SELECT TRIM(LEADING CAST(k AS STRING)) AS s FROM t", "both sides"},
		{version1, view + "SELECT TRIM(LEADING FROM CAST(k AS STRING)) AS s, TRIM(TRAILING 'x' FROM 'ax') AS a FROM t", ""},
		{version1, "CREATE TABLE r (r ROW<t ROW<k INT>>) WITH ('connector' = 'topic', 'topic' = 'r', 'format' = 'json');" + view + "SELECT r.t.k FROM r, t", "precedence"},
		{version1, "CREATE TABLE c (é BIGINT) WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'json') AS SELECT * FROM t", "column list"},
		{version1, "CREATE TABLE c WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'csv', 'null' = '') AS SELECT * FROM t", "null literal"},
		{version1, "CREATE TABLE c WITH ('connector' = 'topic', 'topic' = 'c', 'format' = 'csv', 'null' = '-') AS SELECT * FROM t", ""},
		{version1, "CREATE TABLE l LIKE t (EXCLUDING ALL INCLUDING OPTIONS);" + view + "SELECT k FROM l", "EXCLUDING ALL"},
		{version1, view + "SELECT k, GROUP_ID() AS g FROM t GROUP BY GROUPING SETS (k, k)", "GROUP_ID"},
		{version1, view + "SELECT a.é, COUNT(b.*) AS n FROM t a LEFT JOIN t b ON a.k = b.é GROUP BY a.é", "no longer accepted"},
		{version1, view + "SELECT k FROM t; SET 'table.local-time-zone' = 'CET'; CREATE MATERIALIZED VIEW w AS SELECT k FROM t", ""},
		{version1, view + "SELECT a.k, n FROM t a, LATERAL (SELECT COUNT(*) AS n FROM t b WHERE b.k = a.k) l", "LATERAL"},
		{version1, view + "SELECT a.k, n FROM t a, LATERAL (SELECT COUNT(*) AS n FROM t b WHERE b.k = a.k GROUP BY é) l", ""},
		{version1, view + "SELECT a.k, n FROM t a, LATERAL (SELECT é AS n FROM t b WHERE b.k = a.k ORDER BY é LIMIT 1) l", "LIMIT"},
		{version1, view + "SELECT k FROM t WHERE (k, é) <> (1, 2)", "between rows"},
		{version1, view + "SELECT k, COUNT(*) AS n FROM t GROUP BY ROLLUP (k)", ""},
		{version2, view + "SELECT k FROM t a WHERE EXISTS (SELECT 1 FROM t b WHERE b.k = a.k GROUP BY ROLLUP (k))", "grouping sets"},
		{version1, keyed + "('connector' = 'file', 'path' = 'in/', 'format' = 'changelog-json', 'watch' = '1 s');" + view + "SELECT * FROM u", "file table"},
		{version1, keyed + "('connector' = 'file', 'path' = 'in/', 'format' = 'json', 'watch' = '1 s');" + view + "SELECT * FROM u", ""},
		{version2, mysql + "'CET');" + view + "SELECT * FROM u", "server time zone"},
		{version2, mysql + "'UTC');" + view + "SELECT * FROM u", ""},
	} {
		g, err := DecodeGraph([]byte(formerAggregate))
		if err != nil {
			t.Fatal(err)
		}
		if g.KeptOperators = true; c.version == version2 {
			g.Stages[0].Operators[0].Label = "t"
		}
		p := Pipeline{Graph: g, Script: frontend.Parse(nil, []byte(tables+c.script)), Continues: func(*pipelinespec.Pipeline) error { return &ChangeError{} }}
		compiled, _, _ := p.Script.Compile(nil, g.Defaults)
		markScriptFaults(p, compiled)
		if got := Faults(g); (got == nil) != (c.want == "") || got != nil && !strings.Contains(got.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.script, got, c.want)
		}
	}
}
