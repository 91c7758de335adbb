package sqlfile_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestTheJobGraphRecordsThePlanVersion(t *testing.T) {
	const view = "CREATE MATERIALIZED VIEW v AS SELECT city, COUNT(*) AS n FROM sales GROUP BY city;"
	for _, c := range []struct {
		set      string
		fallback planversion.Version
		recorded int
	}{
		{"", planversion.Latest, 3},
		{"", planversion.V2, 2},
		{"SET 'pipeline.plan-version' = '3';", planversion.V2, 3},
		{"", planversion.V1, 0},
		{"SET 'pipeline.plan-version' = '1';", planversion.Latest, 0},
		{"SET 'pipeline.plan-version' = '2';", planversion.V1, 2},
	} {
		script, problems := sqlfile.ParseVersion("p", sales+view+c.set, nil, c.fallback)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		plan, problems := planner.Make(script.File, world{})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if plan.Graph.PlanVersion != c.recorded {
			t.Errorf("%q with default %d: the graph records %d, want %d", c.set, c.fallback, plan.Graph.PlanVersion, c.recorded)
		}
	}
	if _, problems := sqlfile.Parse("p", "SET 'pipeline.plan-version' = '4';"+sales+view, nil); len(problems) != 1 || problems[0].Hint != "use 1, 2 or 3" {
		t.Errorf("version 4: %v", problems)
	}
}
