package sqlfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/query"
)

// Only one reader of the view uses its condition on the current time. An append-only reader cannot receive the updates of it.
func TestTheReadersOfASharedCallAgreeOnItsClockColumns(t *testing.T) {
	for format, maintained := range map[string]bool{"changelog-json": true, "json": false} {
		script, problems := Parse("p", `SET 'pipeline.allow-inexact' = 'true';
CREATE TABLE t (ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');
CREATE TABLE a (x DOUBLE) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = '`+format+`');
CREATE TABLE b (x DOUBLE, f BOOLEAN) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'changelog-json');
CREATE TEMPORARY VIEW w AS SELECT f, RAND() AS x FROM (SELECT ts > NOW() AS f FROM t);
INSERT INTO a SELECT x FROM w;
INSERT INTO b SELECT x, f FROM w;`, nil)
		if len(problems) > 0 {
			t.Fatalf("%s: %v", format, problems)
		}
		warns := strings.Contains(fmt.Sprint(script.File.Warnings), "only when a row arrives")
		if filters := query.HasTemporalFilter(script.Plans[1]); filters != maintained || warns == maintained {
			t.Errorf("%s: temporal filter: %t, warning: %t", format, filters, warns)
		}
	}
}

func TestARepeatedCallNamesWhatPreventsSharingIt(t *testing.T) {
	_, problems := Parse("p", `CREATE TABLE t (s STRING, ts TIMESTAMP_LTZ(3)) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');
CREATE TEMPORARY VIEW w AS SELECT s, ts > NOW() AS f, UUID() AS id FROM t;
CREATE MATERIALIZED VIEW v AS SELECT f, LISTAGG(s) AS l
FROM (SELECT a.f, a.s, COUNT(*) AS n FROM w a JOIN w b ON a.id = b.id GROUP BY a.f, a.s) GROUP BY f;`, nil)
	if text := fmt.Sprint(problems); !strings.Contains(text, "UUID more than once") || !strings.Contains(text, "cannot keep the current time") {
		t.Errorf("the problems are %s", text)
	}
}
