package frontend_test

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
)

func TestEachQueryKeepsThePrecedingDefinitions(t *testing.T) {
	for text, want := range map[string][]string{
		"SET 'a' = 'b'; SELECT 1":  {"SET 'a' = 'b'; SELECT 1"},
		"SELECT 'é';\nSELECT 2;\n": {"SELECT 'é'", "          ;\nSELECT 2"},
		"CREATE VIEW v AS SELECT 1; DESCRIBE v; SET 'a' = 'b'; SELECT * FROM v": {
			"CREATE VIEW v AS SELECT 1; DESCRIBE v", "CREATE VIEW v AS SELECT 1;           ; SET 'a' = 'b'; SELECT * FROM v"},
		"SELECT 1; SELECT FROM": {"SELECT 1; SELECT FROM"},
	} {
		var got []string
		for _, step := range frontend.ParseSQL(nil, text).SplitQueries() {
			got = append(got, step.SQL.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q\ngives %q\nwant  %q", text, got, want)
		}
	}
}

func TestOnlyInsertsOfLiteralRowsRunAsStatements(t *testing.T) {
	const table = "CREATE TABLE t (n INT) WITH ('connector' = 'print');"
	for text, want := range map[string][]bool{
		table + "INSERT INTO t VALUES (1), (2)":                              {true},
		table + "INSERT INTO t SELECT 1; SELECT 2; INSERT INTO t VALUES (3)": {true, false, true},
		table + "INSERT INTO t SELECT n FROM u":                              {false},
		table + "INSERT INTO t SELECT n FROM u; INSERT INTO t VALUES (1)":    {false},
		table + "EXPLAIN INSERT INTO t VALUES (1)":                           {false},
	} {
		var got []bool
		for _, step := range frontend.ParseSQL(nil, text).SplitQueries() {
			got = append(got, step.InsertsValues())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", text, got, want)
		}
	}
}
