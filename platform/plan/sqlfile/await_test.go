package sqlfile_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

const awaitingFunction = `CREATE FUNCTION f(x STRING) RETURNS INT LANGUAGE JAVASCRIPT AS $$ return 1 $$ WITH ('endpoint.api.url' = 'http://api.test');
`

func TestTheQueueOfAnAwaitingCallDistinguishesUpdatingRows(t *testing.T) {
	const tables = streamTables + awaitingFunction + `
CREATE TABLE u (id INT, x STRING, n INT, tags ARRAY<STRING>, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'u', 'format' = 'json');
CREATE TABLE v (vid INT, m INT, PRIMARY KEY (vid) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'v', 'format' = 'json');
`
	for sql, want := range map[string]string{
		"SELECT f(s) FROM a":                                     "s",
		"SELECT f(x) FROM u":                                     "id x",
		"SELECT SUM(f(x)) FROM u":                                "id x",
		"SELECT COUNT(*) FROM u WHERE f(x) > 0":                  "id x",
		"SELECT f(x) FROM (SELECT x FROM u WHERE n > 0)":         "id n x",
		"SELECT f(MAX(s)) FROM a GROUP BY a1":                    "a1 max",
		"SELECT f(x) FROM u JOIN v ON n = vid":                   "id x",
		"SELECT f(x) FROM u FULL JOIN v ON n = m":                "id m n vid x",
		"SELECT f(s) FROM a JOIN v ON a1 = vid AND a2 > m":       "a1 a2 m s vid",
		"SELECT f(tag) FROM u, UNNEST(tags) AS t (tag)":          "id tag",
		"SELECT f(s) FROM (SELECT s FROM a ORDER BY a2 LIMIT 3)": "a2 s",
	} {
		script, problems := sqlfile.Parse("test", tables+sql, nil)
		if len(problems) > 0 {
			t.Fatal(sql, problems)
		}
		if got := strings.Join(queuedColumns(t, script.File), " "); got != want {
			t.Errorf("%s queues the columns %q, want %q", sql, got, want)
		}
	}
}

// queuedColumns returns the sorted input columns of the calc that awaits, without its constant key.
func queuedColumns(t *testing.T, p *pipelinespec.Pipeline) (names []string) {
	t.Helper()
	i := slices.IndexFunc(p.Operators, func(o pipelinespec.Operator) bool { return o.Kind.Value == udf.AwaitCalcKind })
	var c calc.Config
	if err := json.Unmarshal(p.Operators[i-1].Config, &c); err != nil {
		t.Fatal(err)
	}
	for _, column := range c.Columns[:len(c.Columns)-1] {
		names = append(names, column.Name)
	}
	slices.Sort(names)
	return names
}

func TestAnInlineFunctionIsReplacedOnlyOnRequest(t *testing.T) {
	for second, want := range map[string]string{
		"CREATE FUNCTION":               "function f already exists",
		"CREATE FUNCTION IF NOT EXISTS": "takes 1 arguments",
		"CREATE OR REPLACE FUNCTION":    "",
	} {
		_, problems := sqlfile.Parse("test", awaitingFunction+second+" f(x INT, y INT) RETURNS INT LANGUAGE PYTHON AS $$ return 1 $$; SELECT f(1, 2)", nil)
		if want == "" && len(problems) > 0 || want != "" && (len(problems) == 0 || !strings.Contains(problems[0].Message, want)) {
			t.Errorf("%s: got %v, want %q", second, problems, want)
		}
	}
}
