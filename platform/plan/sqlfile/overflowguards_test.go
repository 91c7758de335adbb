package sqlfile_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// The second row overflows in each query, and would otherwise be part of its result.
func TestAPipelineThatKeepsWrappingIntegersRejectsOverflows(t *testing.T) {
	lines := []string{"id,n,s", "1,1,2026-02-01 00:00:00", "2,2147483647,2026-02-02 00:00:00"}
	const timed = "id INT, n INT, s TIMESTAMP(3), WATERMARK FOR s AS s"
	for name, c := range map[string]struct{ columns, query string }{
		"regular join":  {timed, "SELECT a.id FROM t a JOIN t b ON a.id = b.id AND a.n + b.n <> 0"},
		"interval join": {timed, "SELECT a.id FROM t a JOIN t b ON a.id = b.id AND a.s BETWEEN b.s AND b.s + INTERVAL '1' HOUR AND a.n + b.n <> 0"},
		"definition":    {timed, "SELECT m FROM t MATCH_RECOGNIZE (PARTITION BY id ORDER BY s MEASURES A.n AS m PATTERN (A) DEFINE A AS A.n + A.n <> 0)"},
		"measure":       {timed, "SELECT m FROM t MATCH_RECOGNIZE (PARTITION BY id ORDER BY s MEASURES A.n * A.n AS m PATTERN (A) DEFINE A AS A.n > 0)"},
		"event time":    {"id INT, n INT, s STRING, ts AS TO_TIMESTAMP_LTZ(n * 1000, 3), WATERMARK FOR ts AS ts", "SELECT id FROM t"},
	} {
		request := sqlfile.Request{SQL: syntax.Parse(nil, csvTable(t, "t", c.columns, lines...)+c.query), Name: "test", Defaults: map[string]string{pipelinespec.StrictOption: "false"}}
		script, problems, err := sqlfile.Compile(budget.New(context.Background(), nil), request)
		if err != nil || len(problems) > 0 {
			t.Fatal(name, problems, err)
		}
		got, err := runCompiled(t, script, &result{})
		if err != nil {
			t.Fatal(name, err)
		}
		if !slices.Equal(got.rows, []string{"1"}) || len(got.dead) != 1 || !strings.Contains(got.dead[0], "overflow") {
			t.Errorf("%s: got the rows %q and the dead letters %q", name, got.rows, got.dead)
		}
	}
}

// The stored results can contain the row, so its retraction must not become a dead letter.
func TestAPipelineThatKeepsWrappingIntegersStopsAtAnOverflowInAChangelog(t *testing.T) {
	const plain = "id INT, n INT, PRIMARY KEY (id) NOT ENFORCED"
	for name, c := range map[string]struct {
		columns, query string
		stops          bool
	}{
		"join":           {plain, "SELECT a.id FROM t a JOIN t b ON a.id = b.id AND a.n + b.n <> 0", true},
		"event time":     {"id INT, n INT, ts AS TO_TIMESTAMP_LTZ(n * 1000, 3), WATERMARK FOR ts AS ts", "SELECT id FROM t", true},
		"ordinary error": {plain, "SELECT a.id FROM t a JOIN t b ON a.id = b.id AND a.id / (2 - b.id) + b.id > 0", false},
	} {
		ddl := jsonTable(t, c.columns, "debezium-json", `{"op":"c","after":{"id":1,"n":1}}`, `{"op":"c","after":{"id":2,"n":2147483647}}`)
		request := sqlfile.Request{SQL: syntax.Parse(nil, ddl+c.query), Name: "test", Defaults: map[string]string{pipelinespec.StrictOption: "false"}}
		script, problems, err := sqlfile.Compile(budget.New(context.Background(), nil), request)
		if err != nil || len(problems) > 0 {
			t.Fatal(name, problems, err)
		}
		got, err := runCompiled(t, script, &result{})
		if c.stops && (err == nil || !strings.Contains(err.Error(), "numeric overflow")) || !c.stops && (err != nil || !slices.Equal(got.rows, []string{"1"})) {
			t.Errorf("%s: got %+v and the error %v", name, got, err)
		}
	}
}
