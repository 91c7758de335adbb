package query

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// planFollowing plans a streaming query again, so that it follows the changes of its views. The plan is nil if the query
// requires constant rows, as a window after a join does. It then reads one snapshot, and gets a note for each view.
func (s *Service) planFollowing(meter *budget.Meter, r *request, t *tables) (*planner.Plan, *sqlfile.Script, error) {
	snapshots, notes := t.views.held, t.notes
	t.views.followed, t.views.held, t.notes = true, map[string]*held{}, nil
	plan, script, err := s.planMetered(meter, r, t)
	invalid, ok := errors.AsType[*pipelines.ProblemsError](err)
	if !ok {
		return plan, script, err
	}
	t.views.followed, t.views.held, t.notes = false, snapshots, notes
	for _, name := range slices.Sorted(maps.Keys(snapshots)) {
		t.notes = append(t.notes, fmt.Sprintf("view %s is read once, because the query cannot follow its changes: %s", name, invalid.Problems[0].Message))
	}
	return nil, nil, nil
}

// FollowsViews implements sqlfile.Follower.
func (t *tables) FollowsViews() bool { return t.views.followed }
