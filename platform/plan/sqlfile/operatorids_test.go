package sqlfile_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// newPipeline is the world of a pipeline's first revision.
type newPipeline struct{ world }

func (newPipeline) Before() *jobgraph.Graph { return nil }

// statefulIDs returns the IDs that a server assigns to the stateful operators of a case in plan version 2.
func (c *aCase) statefulIDs(t *testing.T) (ids []string) {
	t.Helper()
	script, problems := sqlfile.ParseVersion("test", c.script(t, "streaming", 1), nil, planversion.V2)
	if len(problems) > 0 {
		return nil
	}
	p, problems := planner.Make(script.File, newPipeline{})
	if len(problems) > 0 {
		return nil
	}
	for _, o := range p.Graph.Operators() {
		if len(o.State) > 0 {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// These IDs are fingerprints of lineage. Plan version 2 is released, so never regenerate the file.
func TestOperatorIDsOfPlanVersion2(t *testing.T) {
	text, err := os.ReadFile("testdata/operatorids.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		want := strings.Fields(line)
		c := readCase(t, casesDir, casesDir+"/"+want[0]+".case")
		if got := c.statefulIDs(t); !slices.Equal(got, want[1:]) {
			t.Errorf("%s: got %v, want %v", c.name, got, want[1:])
		}
	}
}
