package frontend

import (
	"context"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
)

const ledger = "CREATE TABLE ledger (id INT) WITH ('connector' = 'topic', 'topic' = 'ledger');\n"

func TestErrorsInASQLFileAreAboutSQL(t *testing.T) {
	for text, want := range map[string]string{
		"CRATE TABLE t (id INT);":       "CREATE",
		"CREATE\u00a0TABLE t (id INT);": "INSERT INTO",
		"# totals\n" + ledger:           "#",
		"SELEC":                         "SELECT",
		"-- nothing yet":                "INSERT INTO",
	} {
		_, problems := parseOnce(OfFile([]byte(text), "dir/a.sql"))
		if len(problems) == 0 || !strings.Contains(problems[0].Message+problems[0].Hint, want) {
			t.Errorf("%q: %v, want a SQL error that mentions %s", text, problems, want)
		}
	}
}

func TestSQLIsDetectedWithoutAFileName(t *testing.T) {
	for text, want := range map[string]bool{
		"CRATE TABLE t (id INT);":          true,
		"\ufeff-- a\nSELECT\u00a01":        true,
		"pipeline: p # one; two":           false,
		"# CREATE TABLE t;\npipeline: p\n": false,
		"---\npipeline: p\nkey: a;b\n":     false,
		"set: 1":                           false,
	} {
		if IsSQL([]byte(text)) != want {
			t.Errorf("IsSQL(%q) = %t", text, !want)
		}
	}
}

func TestExplainIsNeverExecuted(t *testing.T) {
	for _, statement := range []string{"EXPLAIN INSERT INTO ledger VALUES (7);", "EXPLAIN SELECT 42;"} {
		text := OfFile([]byte(ledger+statement), "a.sql")
		_, applied := Parse(nil, text).Pipeline()
		_, run := parseOnce(text)
		if len(applied) != 1 || len(run) != 1 || !strings.Contains(applied[0].Message, "EXPLAIN") || applied[0] != run[0] || run[0].Pos.Line != 2 {
			t.Errorf("%s: apply reports %v, run reports %v", statement, applied, run)
		}
	}
}

func TestTableWithoutColumnsIsRejected(t *testing.T) {
	for _, table := range []string{
		"t WITH ('connector' = 'postgres', 'url' = 'postgres://db/d', 'username' = 'u', 'table' = 't')",
		"t WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json')",
		"t (n AS 1) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json')",
	} {
		for _, use := range []string{"SELECT * FROM t", "SELECT COUNT(*) FROM t", "INSERT INTO t SELECT 1"} {
			_, problems := parseOnce([]byte("CREATE TABLE " + table + ";\n" + use))
			if len(problems) == 0 || !strings.Contains(problems[0].Message, "no physical columns") {
				t.Errorf("%s; %s: %v", table, use, problems)
			}
		}
	}
}

func parseOnce(text []byte) (*pipelinespec.Pipeline, []pipelinespec.Problem) {
	file, problems, _ := Parse(nil, text).CompileLocal(budget.New(context.Background(), nil), false) // nothing can stop this meter
	return file, problems
}
