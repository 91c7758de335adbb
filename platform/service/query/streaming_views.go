package query

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// planFollowingViews plans a streaming query again, so that it follows the changes of the views that it names. It returns
// no plan if the query joins other tables with the views in a way that requires snapshots, and adds a note for each view.
func (s *Service) planFollowingViews(meter *budget.Meter, r *weirv1.RunQueryRequest, t *tables, file *pipelinespec.Pipeline) (*planner.Plan, *sqlfile.Script, error) {
	snapshots, notes := t.views.held, t.notes
	others := slices.ContainsFunc(file.Sources, func(s pipelinespec.Source) bool {
		return snapshots[s.Name.Value] == nil && s.Connector.Value != connectors.Values
	})
	t.views.followed, t.views.held, t.notes = true, map[string]*held{}, nil
	plan, script, err := s.planMetered(meter, r, t)
	if !others || !errors.As(err, new(*pipelines.ProblemsError)) {
		return plan, script, err
	}
	t.views.followed, t.views.held, t.notes = false, snapshots, notes
	for _, name := range slices.Sorted(maps.Keys(snapshots)) {
		t.notes = append(t.notes, fmt.Sprintf("view %s is read once, because the query cannot process its changes; to follow them, use a regular join", name))
	}
	return nil, nil, nil
}

// FollowsViews implements sqlfile.Follower.
func (t *tables) FollowsViews() bool { return t.views.followed }
