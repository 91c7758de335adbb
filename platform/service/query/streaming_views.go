package query

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
)

// followViews decides how a streaming query reads the views that it names. A query of nothing but views follows their
// changes, and has to be planned again. Any other query reads them once, as lookup tables, and gets a note for each.
func (t *tables) followViews(file *pipelinespec.Pipeline) (replan bool) {
	names := slices.Sorted(maps.Keys(t.views.held))
	others := slices.ContainsFunc(file.Sources, func(s pipelinespec.Source) bool {
		return t.views.held[s.Name.Value] == nil && s.Connector.Value != connectors.Values
	})
	if len(names) > 0 && !others {
		t.views.followed, t.notes = true, nil
		clear(t.views.held)
		return true
	}
	for _, name := range names {
		t.notes = append(t.notes, fmt.Sprintf("view %s is read once; to follow its changes, declare a table with 'connector' = 'view'", name))
	}
	return false
}

// FollowsViews implements sqlfile.Follower.
func (t *tables) FollowsViews() bool { return t.views.followed }
