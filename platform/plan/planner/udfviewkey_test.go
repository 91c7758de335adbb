package planner

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestAScalarUDFKeepsTheKeyOfAView(t *testing.T) {
	const sql = `CREATE TABLE events (k STRING, v INT) WITH ('connector' = 'topic', 'topic' = 'rows', 'format' = 'json');
CREATE FUNCTION fee(amount DECIMAL(38, 9), land STRING, n BIGINT) RETURNS DECIMAL(38, 9) LANGUAGE WASM AS 'm.wasm#fee';
CREATE MATERIALIZED VIEW fees AS SELECT k, fee(1, k, COUNT(*)) AS f FROM events GROUP BY k`
	for version, want := range map[string]string{"1": "[[k f]]", "2": "[[k]]"} {
		script, problems := sqlfile.Parse("p", "SET 'pipeline.plan-version' = '"+version+"';"+sql, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := Make(script.File, world(t, ""))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var got string
		for _, stage := range p.Graph.Stages {
			for _, o := range stage.Operators {
				if o.Kind == view.Kind {
					got = fmt.Sprint(o.Key)
				}
			}
		}
		if got != want {
			t.Errorf("version %s: the key is %s, want %s", version, got, want)
		}
	}
}
