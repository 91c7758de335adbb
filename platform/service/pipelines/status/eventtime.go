package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/diagnose"
)

// warningOf formats a cause as a status warning.
func warningOf(c diagnose.Cause) string {
	return strings.ToLower(c.Text[:1]) + strings.TrimSuffix(c.Text[1:], ".") + "; " + c.Do
}

// idleWarnings returns one status warning per idle source.
func idleWarnings(tasks []cluster.TaskNumbers) (out []string) {
	idle := map[string]bool{}
	for i := range tasks {
		for k := range tasks[i].Operators {
			if o := &tasks[i].Operators[k]; o.Splits != nil && o.Splits.Idle && o.ID != planner.MessagesID {
				idle[o.ID] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(idle)) {
		out = append(out, warningOf(diagnose.IdleSourceCause(id)))
	}
	return out
}
