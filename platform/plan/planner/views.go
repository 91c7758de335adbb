package planner

import (
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
)

// viewConfig returns the configuration of a view, and the columns by which it stores its rows, or nil for all columns.
// It prefers a key whose changes arrive in order to the unique key of the logical plan, which costs more per row.
func (l *logical) viewConfig(n *node) (config any, key []string) {
	c, err := native.ConfigAs[view.Config](n.written())
	if err != nil {
		return n.written(), nil // planning the operator reports it
	}
	var allowed native.KeyOrigin
	if l.file.SQL {
		allowed = native.ThroughUDF
	}
	ordered, known := l.orderedKey(n.inputs[0], allowed)
	was, wasKey := l.runningView(n.name)
	switch {
	case was.Counted: // a better key must not cost a running view its rows
		return c, nil
	case known && wasKey != nil && subset(ordered, wasKey):
		return c, wasKey
	case known && len(ordered) > 0:
		return c, ordered
	}
	c.Unordered = len(n.operator.UniqueKey) > 0
	return c, n.operator.UniqueKey
}

// runningView returns the configuration and the key of a view in the previous revision, or zero values.
func (l *logical) runningView(id string) (c view.Config, key []string) {
	if was := l.previous(id); was != nil && len(was.Key) == 1 {
		if stored := physical.As[view.Config](was); stored != nil {
			return *stored, was.Key[0]
		}
	}
	return c, nil
}
