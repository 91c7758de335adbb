package planner

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/planversion"
)

// viewConfig returns the configuration of a view, and the columns by which it stores its rows, or nil for all columns.
// It prefers a key whose changes arrive in order to the unique key of the logical plan, which costs more per row.
func (l *logical) viewConfig(n *node) (config json.RawMessage, key []string) {
	o := n.operator
	ordered, known := uniqueKey(n.inputs[0], keySearch{alternate: -1, throughUDFs: l.has(planversion.SinkKeys)})
	was, wasKey := l.runningView(n.name)
	var c view.Config
	switch {
	case was.Counted: // a better key must not cost a running view its rows
		return o.Config, nil
	case known && wasKey != nil && subset(ordered, wasKey):
		return o.Config, wasKey
	case known && len(ordered) > 0:
		return o.Config, ordered
	case len(o.UniqueKey) == 0 || json.Unmarshal(o.Config, &c) != nil:
		return o.Config, nil
	}
	c.Unordered = true
	return encode(c), o.UniqueKey
}

// runningView returns the configuration and the key of a view in the previous revision, or zero values.
func (l *logical) runningView(id string) (c view.Config, key []string) {
	w, ok := l.world.(Revised)
	if !ok || w.Before() == nil {
		return c, nil
	}
	_, was, found := w.Before().Operator(id)
	if !found || was.Kind != view.Kind || len(was.Key) != 1 || json.Unmarshal(was.Config, &c) != nil {
		return view.Config{}, nil
	}
	return c, was.Key[0]
}
