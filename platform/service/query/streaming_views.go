package query

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
)

// checkStreamingViews handles the materialized views of a streaming query, which are read once,
// from a checkpoint. A query of nothing but views would end right after that, so it is rejected.
// Any other query gets a note for each view.
func (t *tables) checkStreamingViews(file *pipelinefile.File) []pipelinefile.Problem {
	names := slices.Sorted(maps.Keys(t.views.held))
	others := slices.ContainsFunc(file.Sources, func(s pipelinefile.Source) bool { return t.views.held[s.Name.Value] == nil })
	if len(names) > 0 && !others {
		return []pipelinefile.Problem{{
			Pos:     pipelinefile.Pos{Line: 1, Column: 1},
			Message: fmt.Sprintf("cannot follow materialized view %s: a view can only be read as a snapshot", names[0]),
			Hint:    "run the query without --follow or streaming mode, or follow the query that defines the view",
		}}
	}
	for _, name := range names {
		t.notes = append(t.notes, fmt.Sprintf("view %s is read once; its later changes are not followed", name))
	}
	return nil
}
