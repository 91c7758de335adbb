package sqlfile_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheOrderOfMapEntriesDoesNotMatter(t *testing.T) {
	const one, two, three = `{"id":1,"m":{"a":1,"b":2}}`, `{"id":2,"m":{"b":2,"a":1}}`, `{"id":3,"m":{"b":1,"a":2}}`
	insert := func(row string) string { return `{"op":"c","after":` + row + "}\n" }
	for format, content := range map[string]string{
		"json": one + "\n" + two + "\n" + three + "\n",
		"debezium-json": insert(`{"id":0,"m":{"a":1,"b":2}}`) + insert(one) + insert(two) + insert(three) +
			`{"op":"d","before":{"id":0,"m":{"b":2,"a":1}}}` + "\n",
	} {
		path := filepath.Join(t.TempDir(), "t.json")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		ddl := "SET 'execution.runtime-mode' = 'streaming'; SET 'parallelism.default' = '2';" +
			"CREATE TABLE t (id INT, m MAP<STRING, INT>) WITH ('connector' = 'filesystem', 'path' = '" + path + "', 'format' = '" + format + "');"
		for query, want := range map[string][]string{
			"id FROM t WHERE m = MAP['b', 2, 'a', 1]":                                                      {"1", "2"},
			"id FROM t WHERE ARRAY_CONTAINS(ARRAY[m], MAP['a', 1, 'b', 2])":                                {"1", "2"},
			"CARDINALITY(ARRAY_DISTINCT(ARRAY[m, MAP['a', 2, 'b', 1]])) FROM t":                            {"2", "2", "1"},
			"COUNT(*) FROM t AS a JOIN t AS b ON ROW(a.m) = ROW(b.m)":                                      {"5"},
			"id, m['a'] FROM (SELECT * FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY m ORDER BY id) = 1)": {"1, 1", "3, 2"},
			"RANK() OVER (PARTITION BY m ORDER BY id) FROM t":                                              {"1", "2", "1"},
			"(SELECT COUNT(*) FROM t AS u WHERE u.m = t.m) FROM t":                                         {"2", "2", "1"},
			"(SELECT id FROM t AS u WHERE u.m = t.m ORDER BY id LIMIT 1) FROM t":                           {"1", "1", "3"},
		} {
			t.Run(format+"/"+query, func(t *testing.T) { requireRows(t, ddl+"SELECT "+query, want) })
		}
	}
}
