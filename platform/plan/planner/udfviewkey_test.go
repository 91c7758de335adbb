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
	script, problems := sqlfile.Parse("p", sql, nil)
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
	if want := "[[k]]"; got != want {
		t.Errorf("the key is %s, want %s", got, want)
	}
}
