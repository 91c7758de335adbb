package hybrid

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// assigner implements connector.SplitAssigner for both sources. One task reads all historical splits, because a rename can move a
// file between them.
type assigner struct {
	live connector.SplitAssigner // nil if the live source has none
}

// Restore passes on the live splits.
func (a assigner) Restore(splits []string) {
	if a.live == nil {
		return
	}
	var own []string
	for _, id := range splits {
		if id, ok := strings.CutPrefix(id, live); ok {
			own = append(own, id)
		}
	}
	a.live.Restore(own)
}

// Excludes reports whether the live source excludes a split.
func (a assigner) Excludes(split string) bool {
	id, isLive := strings.CutPrefix(split, live)
	return isLive && a.live != nil && a.live.Excludes(id)
}

// Assign leaves the live splits to their source, or distributes them by their partition numbers.
func (a assigner) Assign(split connector.Split, parallelism int) int {
	id, isLive := strings.CutPrefix(split.ID, live)
	switch {
	case !isLive:
		return 0
	case a.live != nil:
		return a.live.Assign(connector.Split{ID: id}, parallelism)
	}
	partition, _ := strconv.Atoi(id[strings.LastIndexAny(id, " /")+1:]) // a split without a number goes to task 0
	return partition % parallelism
}
