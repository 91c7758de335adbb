package sqlfile_test

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// A script is compiled several times, so the compiler must not change its trees.
func TestCompilingLeavesTheSyntaxTreesUnchanged(t *testing.T) {
	const table = "CREATE TABLE t (a INT) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');"
	scripts := []string{
		table + "CREATE VIEW v AS POSTGRESQL $$SELECT count(*), sum(A) FROM T$$; TABLE v",
		`CREATE CATALOG c WITH ('type' = 'postgres', 'url' = 'postgres://u@db/shop'); ` + table +
			"CREATE TABLE c.u WITH ('type' = 'postgres', 'url' = 'postgres://u@db/other') LIKE t (EXCLUDING OPTIONS); TABLE c.u",
		table + "INSERT INTO t POSTGRESQL $$SELECT A FROM T$$",
		table + "EXPLAIN INSERT INTO t POSTGRESQL $$SELECT A FROM T$$",
	}
	for _, c := range allCases(t) {
		for _, mode := range c.plannedModes(t) {
			scripts = append(scripts, c.script(t, mode, 1))
		}
	}
	for _, sql := range scripts {
		parsed := syntax.Parse(nil, sql)
		if _, _, err := sqlfile.Compile(nil, sqlfile.Request{Name: "test", SQL: parsed}); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(parsed.Statements, syntax.Parse(nil, sql).Statements) {
			t.Errorf("the trees have changed:\n%s", sql)
		}
	}
}
