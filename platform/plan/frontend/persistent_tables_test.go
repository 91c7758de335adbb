package frontend_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

var catalog = map[string]string{
	"orders": "CREATE TABLE `orders` (\n  `id` INT\n) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'json')",
	"dear":   "CREATE VIEW `dear` AS\nSELECT id FROM orders",
	"wrong":  "CREATE VIEW `wrong` AS\nSELECT nothing FROM orders",
	"loop":   "CREATE VIEW `loop` AS\nSELECT * FROM pool",
	"pool":   "CREATE VIEW `pool` AS\nSELECT * FROM loop",
}

func completed(text string) string {
	return string(frontend.ParseSQL(nil, text).WithDefinitions(func(name string) string { return catalog[name] }, func(syntax.Object) string { return "" }).Text())
}

// A script receives the definitions that it uses, transitively. Its own tables take precedence.
func TestUsedDefinitionsAreAppended(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT * FROM dear -- all":                                                     "dear orders",
		"SELECT 1 WHERE EXISTS (SELECT * FROM `orders`)":                                "orders",
		"SELECT * FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(a), INTERVAL '1' MINUTE))": "orders",
		"INSERT INTO orders SELECT id FROM clicks JOIN dear USING (id)":                 "orders dear",
		"CREATE TABLE mine (n INT) LIKE orders":                                         "orders",
		"CREATE TABLE orders (a INT); SELECT * FROM dear":                               "dear",
		"SELECT orders FROM clicks AS dear":                                             "",
		"SELECT * FROM loop":                                                            "loop pool",
		"SELECT * FRM dear":                                                             "",
		"DESCRIBE dear":                                                                 "dear orders",
	} {
		whole := completed(text)
		if !strings.HasPrefix(whole, text) {
			t.Errorf("%s became %s", text, whole)
		}
		var names []string
		for line := range strings.Lines(whole[len(text):]) {
			if rest, ok := strings.CutPrefix(line, "CREATE "); ok {
				names = append(names, strings.Split(rest, "`")[1])
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s takes along %q, want %q", text, got, want)
		}
		if again := completed(whole); again != whole {
			t.Errorf("%s is not complete: %s", text, again)
		}
	}
}

func TestErrorsInAPersistentTableNameIt(t *testing.T) {
	const text = "SET 'pipeline.name' = 'p';\nCREATE MATERIALIZED VIEW v AS\nSELECT * FROM wrong"
	whole := completed(text)
	_, problems := frontend.Parse(nil, []byte(whole)).Pipeline()
	if len(problems) == 0 {
		t.Fatal("it is taken")
	}
	p := frontend.ParseSQL(nil, text).AttributeProblems(frontend.ParseSQL(nil, whole), problems)[0]
	if p.Pos != (pipelinespec.Pos{Line: 1, Column: 1}) || !strings.HasPrefix(p.Message, "persistent view wrong: unknown column nothing") {
		t.Errorf("%+v", p)
	}
	own := []pipelinespec.Problem{{Pos: pipelinespec.Pos{Line: 3, Column: 2}, Message: "x"}}
	if got := frontend.ParseSQL(nil, text).AttributeProblems(frontend.ParseSQL(nil, whole), own)[0]; fmt.Sprint(got) != fmt.Sprint(own[0]) {
		t.Errorf("a problem of the text itself moved: %+v", got)
	}
}

func TestOnlyCatalogDDL(t *testing.T) {
	const before = "CREATE TEMPORARY TABLE mine (a INT);"
	for text, want := range map[string]bool{
		"CREATE TABLE t (a INT); CREATE VIEW v AS SELECT a FROM t;": true,
		"ALTER TABLE t RENAME TO u; DROP VIEW IF EXISTS v":          true,
		"CREATE TABLE t (a INT); SELECT 1":                          false,
		"SET 'a' = 'b'; CREATE TABLE t (a INT)":                     false,
		"CREATE TEMPORARY TABLE t (a INT)":                          false,
		"CREATE MATERIALIZED VIEW v AS SELECT 1":                    false,
		"DROP TABLE mine":                                           false,
		"ALTER TABLE mine DROP a":                                   false,
		"DROP FUNCTION f":                                           false,
		"CREATE TABL t (a INT)":                                     false,
		"":                                                          false,
	} {
		if got := frontend.ParseSQL(nil, text).OnlyCatalogDDL(frontend.ParseSQL(nil, before)); got != want {
			t.Errorf("%s: %t, want %t", text, got, want)
		}
	}
}
