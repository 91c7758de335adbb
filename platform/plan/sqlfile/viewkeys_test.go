package sqlfile_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const keyedTables = `CREATE TABLE orders (id INT, customer INT, wide BIGINT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'o');
CREATE TABLE customers (id INT, town STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'c');
CREATE TABLE log (id INT, customer INT) WITH ('connector' = 'topic', 'topic' = 'l');
CREATE TABLE visits (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'v');
`

// planView returns the job graph of a view, and a description of the view's key.
func planView(t *testing.T, query string, w planner.World) (g *jobgraph.Graph, key string) {
	t.Helper()
	script, problems := sqlfile.Parse("p", keyedTables+"CREATE MATERIALIZED VIEW v AS "+query, nil)
	if len(problems) > 0 {
		t.Fatal(query, problems)
	}
	p, problems := planner.Make(script.File, w)
	if len(problems) > 0 {
		t.Fatal(query, problems)
	}
	for _, o := range p.Graph.Operators() {
		var c view.Config
		if o.Kind == view.Kind && json.Unmarshal(o.Config, &c) == nil && !c.Counted {
			key = strings.Join(o.Key[0], ",") + map[bool]string{true: " unordered"}[c.Unordered]
		}
	}
	return p.Graph, key
}

func TestAViewHasTheKeyOfItsLogicalPlan(t *testing.T) {
	const totals = "(SELECT customer, COUNT(*) AS n FROM log GROUP BY customer)"
	const sessions = " FROM SESSION(TABLE visits PARTITION BY id, DESCRIPTOR(ts), INTERVAL '1' HOUR) GROUP BY id, window_start, window_end"
	const hours = " FROM TUMBLE(TABLE visits, DESCRIPTOR(ts), INTERVAL '1' HOUR) GROUP BY id, window_start, window_end"
	for query, want := range map[string]string{
		"SELECT id, window_start, window_end, COUNT(*) AS n" + hours:                           "id,window_start,window_end unordered",
		"SELECT window_start, window_end, COUNT(*) AS n" + hours:                               "",
		"SELECT id, window_start, window_end, COUNT(*) AS n" + sessions:                        "id,window_start,window_end unordered",
		"SELECT id, window_end" + sessions:                                                     "id,window_end unordered",
		"SELECT id, window_start" + sessions:                                                   "",
		"SELECT town, UUID() AS u FROM customers":                                              "",
		"SELECT o.id, town FROM orders o JOIN customers c ON customer = c.id":                  "id unordered",
		"SELECT o.id, town FROM orders o LEFT JOIN customers c ON customer = c.id":             "id unordered",
		"SELECT o.id, town FROM customers c RIGHT JOIN orders o ON customer = c.id":            "id unordered",
		"SELECT o.id, town FROM orders o JOIN customers c ON wide = c.id":                      "id unordered",
		"SELECT id FROM orders WHERE customer IN (SELECT customer FROM log)":                   "id unordered",
		"SELECT id, n FROM customers JOIN " + totals + " t ON id = customer":                   "id unordered",
		"SELECT customer, town FROM customers JOIN " + totals + " t ON id = customer":          "customer unordered",
		"SELECT a.id AS x, b.id AS y FROM orders a JOIN orders b ON a.customer = b.customer":   "x,y unordered",
		"SELECT id, wide FROM orders ORDER BY wide LIMIT 3":                                    "id unordered",
		"SELECT id, town FROM customers":                                                       "id",
		"SELECT c.id, town FROM orders o JOIN customers c ON customer = c.id":                  "",
		"SELECT o.id, town FROM orders o FULL JOIN customers c ON customer = c.id":             "",
		"SELECT o.id, town FROM orders o RIGHT JOIN customers c ON customer = c.id":            "",
		"SELECT o.id FROM orders o JOIN log l ON o.id = l.id":                                  "",
		"SELECT CAST(o.id AS TINYINT) AS id FROM orders o JOIN customers c ON customer = c.id": "",
	} {
		if _, got := planView(t, query, world{}); got != want {
			t.Errorf("%s: the key is %q, want %q", query, got, want)
		}
	}
}

// The stored rows still have the column, so a retraction without it would not find them.
func TestAnUnorderedViewCannotDropAColumnInPlace(t *testing.T) {
	const from = " FROM orders o JOIN customers c ON customer = c.id WHERE town <> CAST(wide AS STRING)"
	was, _ := planView(t, "SELECT o.id, town, wide"+from, revised{})
	now, _ := planView(t, "SELECT o.id, town"+from, revised{before: was})
	for _, o := range was.Operators() {
		if _, _, kept := now.Operator(o.ID); o.Kind == view.Kind && kept {
			t.Errorf("view %s keeps its state", o.ID)
		}
	}
}

func TestAPipelineOfViewsWritesDeadLettersExactlyOnce(t *testing.T) {
	g, _ := planView(t, "SELECT * FROM log", world{})
	var c sink.Config
	for _, o := range g.Operators() {
		if planner.IsDeadLetters(o.ID) && json.Unmarshal(o.Config, &c) != nil {
			t.Fatal(string(o.Config))
		}
	}
	if c.Guarantee != connector.ExactlyOnce {
		t.Errorf("the guarantee is %q", c.Guarantee)
	}
}

func TestBothZerosFormOneGroupWithOneKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "t.json")
	if err := os.WriteFile(path, []byte(`{"x":-0.3}`+"\n"+`{"x":0}`+"\n"+`{"x":-0.1}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{"streaming", "batch"} {
		ddl := fmt.Sprintf("SET 'execution.runtime-mode' = '%s'; CREATE TABLE t (x DOUBLE) WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = 'json');", mode, path)
		for query, want := range map[string][]string{
			"CAST(CEIL(x) AS STRING), COUNT(*) FROM t GROUP BY CEIL(x)":                       {`"0.0", 3`},
			"CAST(k AS STRING) FROM (SELECT DISTINCT CAST(CEIL(x) AS FLOAT) AS k FROM t)":     {`"0.0"`},
			"COUNT(*) FROM t GROUP BY ROW(ARRAY[CEIL(x)], 1)":                                 {"3"},
			"COUNT(DISTINCT ARRAY[CEIL(x)]) FROM t":                                           {"1"},
			"1 FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY ARRAY[CEIL(x)] ORDER BY x) = 1": {"1"},
		} {
			t.Run(mode+"/"+query, func(t *testing.T) { requireRows(t, ddl+"SELECT "+query, want) })
		}
	}
}

func TestAStarIsGreedy(t *testing.T) {
	const query = `SET 'execution.runtime-mode' = 'batch';
WITH t (n, ts) AS (VALUES (1, TIMESTAMP '2024-01-01 00:00:01'), (2, TIMESTAMP '2024-01-01 00:00:02'), (3, TIMESTAMP '2024-01-01 00:00:03'))
SELECT * FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES C.n AS ends AFTER MATCH SKIP PAST LAST ROW PATTERN (%s) DEFINE A AS n = 1, B AS n = 2, C AS n > 1)`
	requireRows(t, fmt.Sprintf(query, "A B* C"), []string{"3"})
	requireRows(t, fmt.Sprintf(query, "A B{0,} C"), []string{"3"})
	requireRows(t, fmt.Sprintf(query, "A B*? C"), []string{"2"})
	if _, problems := sqlfile.Parse("p", fmt.Sprintf(query, "A B C*"), nil); !strings.Contains(fmt.Sprint(problems), "cannot end with a greedy quantifier") {
		t.Errorf("a pattern that ends with a star: %v", problems)
	}
}

func TestJSONFiltersCompareLargeIntegersExactly(t *testing.T) {
	filter := func(condition string) string {
		return `SELECT JSON_QUERY('[{"id":9007199254740992,"n":1},{"id":9007199254740993,"n":2},{"id":-9007199254740993,"n":3},{"id":1e17,"n":4},` +
			`{"id":"9007199254740993","n":5}]', '$[?(` + condition + `)].n')`
	}
	requireOutcomes(t, "", map[string]string{
		filter("@.id == 9007199254740993"): "[2]", filter("@.id > $[0].id"): "[2,4]", filter("@.id < -9007199254740992"): "[3]",
		filter("@.id == 100000000000000000"): "[4]", filter(`@.id == "9007199254740993"`): "[5]",
	}, "batch")
}
