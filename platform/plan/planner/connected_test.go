package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planner"
)

func TestInternalConnectorsAreRejectedInFiles(t *testing.T) {
	for _, kind := range []string{"values", "replies", "result"} {
		f, problems := pipelinefile.Parse(fmt.Appendf(nil, "pipeline: p\nsources: {a: {connector: %s, options: {rows: '[]'}}}\nsinks: {a: {connector: %s, input: a}}\n", kind, kind))
		if len(problems) == 0 {
			_, problems = planner.Make(f, readWorld(t))
		}
		if len(problems) != 2 || !strings.Contains(problems[0].Message, "unknown connector") {
			t.Errorf("%s: %v", kind, problems)
		}
	}
}
