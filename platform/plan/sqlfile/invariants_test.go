package sqlfile_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/plantest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestCasesKeepTheInvariantsOfPlanning(t *testing.T) {
	planned := 0
	for _, c := range allCases(t) {
		for _, mode := range c.plannedModes(t) {
			var checker plantest.Checker
			script, problems, err := sqlfile.Compile(nil, sqlfile.Request{Name: "test", SQL: syntax.Parse(nil, c.script(t, mode, 2)), Observer: checker.Observer()})
			if err != nil {
				t.Fatal(err)
			}
			if len(problems) > 0 {
				continue // TestCases reports whether that is an error
			}
			if p, problems := planner.Make(script.File, world{}); len(problems) == 0 {
				planned++
				if err := checker.Check(script, p); err != nil {
					t.Errorf("%s, %s: %v", c.name, mode, err)
				}
			}
		}
	}
	if planned < 500 {
		t.Errorf("only %d plans were checked", planned)
	}
}
