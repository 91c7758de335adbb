package sqlfile_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/plantest"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Each case is checked in the latest plan version, and every other case in one of the released versions.
func TestCasesKeepTheInvariantsOfPlanning(t *testing.T) {
	planned := 0
	for i, c := range allCases(t) {
		for _, version := range []planversion.Version{planversion.Latest, planversion.V1 + planversion.Version(i/2%2)}[:1+i%2] {
			for _, mode := range c.plannedModes(t) {
				var checker plantest.Checker
				script, problems, err := sqlfile.Compile(nil, sqlfile.Request{Name: "test", SQL: c.script(t, mode, 2), Version: version, Observer: checker.Observer()})
				if err != nil {
					t.Fatal(err)
				}
				if len(problems) > 0 {
					continue // TestCases reports whether that is an error
				}
				if p, problems := planner.Make(script.File, world{}); len(problems) == 0 {
					planned++
					if err := checker.Check(script, p); err != nil {
						t.Errorf("%s, %s, version %d: %v", c.name, mode, version, err)
					}
				}
			}
		}
	}
	if planned < 800 {
		t.Errorf("only %d plans were checked", planned)
	}
}
