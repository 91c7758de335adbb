package frontend_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestEachQueryKeepsThePrecedingDefinitions(t *testing.T) {
	for text, want := range map[string][]string{
		"SET 'a' = 'b'; SELECT 1":  {"SET 'a' = 'b'; SELECT 1"},
		"SELECT 'é';\nSELECT 2;\n": {"SELECT 'é'", ";\nSELECT 2"},
		"CREATE VIEW v AS SELECT 1; DESCRIBE v; SET 'a' = 'b'; SELECT * FROM v": {
			"CREATE VIEW v AS SELECT 1; DESCRIBE v", "CREATE VIEW v AS SELECT 1; ; SET 'a' = 'b'; SELECT * FROM v"},
		"SELECT 1; SELECT FROM": {"SELECT 1; SELECT FROM"},
	} {
		var got []string
		for step := range frontend.ParseSQL(nil, text).SplitQueries() {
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
		for step := range frontend.ParseSQL(nil, text).SplitQueries() {
			got = append(got, step.InsertsValues())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", text, got, want)
		}
	}
}

func TestPositionsInAPartAreThoseOfTheScript(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range 200 {
		var text string
		for i := range 2 + r.IntN(8) {
			form := []string{"SELECT 'é'\nAS m%d_", "SELECT 1 AS m%d_", "CREATE VIEW m%d_ AS SELECT 'é'"}[r.IntN(3)]
			text += fmt.Sprintf(form, i) + []string{";", "; ", ";\n", "; -- é\n\n", " /* é */ ;\r\n"}[r.IntN(5)]
		}
		for part := range frontend.ParseSQL(nil, text).SplitQueries() {
			own := part.SQL.Text
			for _, at := range regexp.MustCompile(`m\d_`).FindAllStringIndex(own, -1) {
				pos := sqlfile.Position(own, syntax.Span{From: at[0]})
				want := sqlfile.Position(text, syntax.Span{From: strings.Index(text, own[at[0]:at[1]])})
				if got := part.Locate(pos); got != want || pos.Line != want.Line {
					t.Fatalf("%v in %q is at %v in %q, want %v", pos, own, got, text, want)
				}
			}
		}
	}
}

func TestAPartDoesNotGrowWithTheEarlierQueries(t *testing.T) {
	const definition, query = "CREATE VIEW v AS SELECT 1; ", "SELECT * FROM v /* a comment */; "
	for part := range frontend.ParseSQL(nil, definition+strings.Repeat(query, 100)).SplitQueries() {
		if text := part.SQL.Text; len(text) > len(definition)+2*len(query) || len(part.SQL.Statements) != 2 {
			t.Fatalf("got %q", text)
		}
	}
}
