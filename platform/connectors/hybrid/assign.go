package hybrid

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// historyOnOneTask implements connector.SplitAssigner for historical splits that must consult each other, because a rename moves
// a file between them.
type historyOnOneTask struct{ *Source }

// Hooks implements connector.HookProvider.
func (h historyOnOneTask) Hooks() connector.SourceHooks {
	hooks := h.Source.Hooks()
	hooks.Assigner = h
	return hooks
}

func (historyOnOneTask) Restore([]string)     {}
func (historyOnOneTask) Excludes(string) bool { return false }

// Assign distributes the live splits by their partition numbers.
func (historyOnOneTask) Assign(split connector.Split, parallelism int) int {
	if strings.HasPrefix(split.ID, past) {
		return 0
	}
	partition, _ := strconv.Atoi(split.ID[strings.LastIndexAny(split.ID, " /")+1:]) // a split without a number goes to task 0
	return partition % parallelism
}
