package planner

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/plan/planversion"
)

// viewKey gives the columns by which a view keeps its rows; none: by all. One that runs
// goes on by those that it has, as long as they are right: what a later version knows of
// its query must not cost its state.
func (l *logical) viewKey(n *node) []string {
	own, known := uniqueKey(n.inputs[0], keySearch{alternate: -1, throughUDFs: l.has(planversion.SinkKeys)})
	if !known {
		own = nil
	}
	w, ok := l.world.(Revised)
	if !ok || w.Before() == nil {
		return own
	}
	_, was, found := w.Before().Operator(n.name)
	var c view.Config
	switch {
	case !found || was.Kind != view.Kind || len(was.Key) != 1 || json.Unmarshal(was.Config, &c) != nil:
	case c.Counted:
		return nil
	case known && subset(own, was.Key[0]):
		return was.Key[0]
	}
	return own
}
