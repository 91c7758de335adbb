package planner

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// mirror places the operator that turns the updates of a view source into a changelog of the declared columns.
func (l *logical) mirror(n *node, columns *schema.Schema) {
	usesColumns := n.source.EventTime.Column.Value != ""
	if t := n.source.EventTime.Time; t != nil {
		t.Columns(func(string) { usesColumns = true })
	}
	if usesColumns {
		l.problem(n.pos, "remove the watermark", "source %s reads a view, whose rows are not ordered by event time", n.name)
		return
	}
	updates, err := viewsource.Updates(columns)
	if err != nil {
		l.problem(n.pos, "", "invalid columns for source %s: %v", n.name, err)
		return
	}
	n.Outputs = []native.Stream{{Schema: updates}}
	key := []string{updates.Fields[viewsource.BucketColumn].Name}
	n.table = l.beside(tablePrefix+n.name, view.MirrorKind, view.MirrorConfig{}, key, port{node: n}, n.pos, n.source.Errors).node
}
