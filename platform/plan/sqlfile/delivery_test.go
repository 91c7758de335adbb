package sqlfile_test

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestAtLeastOnceUpsertsAreDeferred(t *testing.T) {
	const (
		tables = `CREATE TABLE s (k INT, v BIGINT) WITH ('connector' = 'datagen');
			CREATE TABLE o (k INT, v BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH (
			  'connector' = 'sqlite', 'path' = 'o.db', 'table' = 'o', 'delivery' = 'at-least-once');`
		sums = "INSERT INTO o SELECT k, SUM(v) FROM s GROUP BY k;"
	)
	for _, c := range []struct {
		statements string
		deferred   bool
	}{
		{sums, true},
		{"INSERT INTO o SELECT k, v FROM s;", false},
		{"SET 'execution.checkpointing.interval' = '1 min';" + sums, true},
	} {
		script, problems := sqlfile.Parse("test", tables+c.statements, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		plan, problems := planner.Make(script.File, world{})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		deferred := false
		for _, o := range plan.Graph.Operators() {
			var config sink.Config
			deferred = deferred || o.Kind == sink.Kind && json.Unmarshal(o.Config, &config) == nil && config.Deferred
		}
		if deferred != c.deferred {
			t.Errorf("%s: deferred %t, want %t", c.statements, deferred, c.deferred)
		}
	}
}
