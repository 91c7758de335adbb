package planner

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// withIndexes adds the indexes to a plan whose views have their final IDs and layouts. Indexes therefore never affect
// which state is reused.
func (l *logical) withIndexes(plan *Plan) (*Plan, []pipelinespec.Problem) {
	for _, x := range l.file.Indexes {
		at := slices.IndexFunc(l.nodes, func(n *node) bool {
			c, ok := n.Config.(view.Config)
			return ok && c.Name == x.View
		})
		if at < 0 {
			l.problem(x.Name.Pos, "", "index %s: materialized view %s not found", x.Name.Value, x.View)
			continue
		}
		l.addIndex(l.nodes[at], x)
	}
	if len(l.problems) > 0 {
		return nil, l.problems
	}
	indexed, problems := l.build()
	if len(problems) == 0 {
		indexed.IDs, indexed.Reused, indexed.NotExtended = plan.IDs, plan.Reused, plan.NotExtended
	}
	return indexed, problems
}

func (l *logical) addIndex(n *node, x pipelinespec.Index) {
	c, _ := n.Config.(view.Config)
	if len(c.Indexes) == view.MaxIndexes || len(x.Columns) > view.MaxIndexColumns {
		l.problem(x.Name.Pos, "", "index %s: a view can have at most %d indexes of %d columns each", x.Name.Value, view.MaxIndexes, view.MaxIndexColumns)
		return
	}
	// The ID covers everything that the entries depend on. A stored column keeps its position while the view keeps its ID.
	index, layout := view.Index{Name: x.Name.Value}, []any{n.id(), c.TTLMs}
	for _, column := range x.Columns {
		index.Columns = append(index.Columns, view.IndexColumn{Name: column.Name.Value, Descending: column.Descending, Collation: column.Collation})
		layout = append(layout, l.indexedColumn(n, &c, index.Name, column.Name), column.Descending)
		if column.Collation != "" {
			layout = append(layout, column.Collation)
		}
	}
	index.Operator = l.indexID(index.Name, "_"+lineage.Fingerprint(layout...)[:idHashLength], c.Indexes)
	c.Indexes = append(c.Indexes, index)
	n.Config, n.Outputs = c, append(n.Outputs, native.Stream{Name: index.Name, Schema: view.IndexWrites})
	l.beside(index.Operator, view.IndexKind, view.IndexConfig{Name: index.Name, TTLMs: c.TTLMs}, nil, port{n, len(c.Indexes)}, x.Name.Pos, pipelinespec.Fail)
}

// indexID returns the operator ID of an index, which ends with the hash of its layout. The index continues one of the previous
// revision with the same layout, if that has the same name or has been renamed. planned contains the earlier indexes of the view.
func (l *logical) indexID(name, layout string, planned []view.Index) string {
	previous := l.previousIndexes(layout)
	for _, old := range previous {
		if old.Name == name {
			return old.Operator
		}
	}
	has := func(list []view.Index, id string) bool {
		return slices.ContainsFunc(list, func(x view.Index) bool { return x.Operator == id })
	}
	for _, old := range previous {
		remains := slices.ContainsFunc(l.file.Indexes, func(x pipelinespec.Index) bool { return x.Name.Value == old.Name })
		if !remains && !has(planned, old.Operator) {
			return old.Operator
		}
	}
	id := "index." + name + layout
	for n := 2; has(previous, id) || has(planned, id); n++ { // a renamed index has kept it
		id = "index." + name + "_" + strconv.Itoa(n) + layout
	}
	return id
}

// previousIndexes returns the indexes of the previous revision whose IDs end with a layout.
func (l *logical) previousIndexes(layout string) (indexes []view.Index) {
	w, ok := l.world.(Revised)
	if !ok || w.Before() == nil {
		return nil
	}
	for _, o := range w.Before().Operators() {
		if o.Kind != view.IndexKind || !strings.HasSuffix(o.ID, layout) {
			continue
		}
		if c, err := physical.Load[view.IndexConfig](o); err == nil { // otherwise, the index is built again
			indexes = append(indexes, view.Index{Name: c.Name, Operator: o.ID})
		}
	}
	return indexes
}

// indexedColumn validates a column of an index, and returns its position in the view's input.
func (l *logical) indexedColumn(n *node, c *view.Config, index string, name pipelinespec.Text) int {
	in := n.inputs[0].stream().Schema
	at := in.Index(name.Value)
	switch {
	case at < 0 || !slices.ContainsFunc(c.Columns, func(o view.Column) bool { return o.Name == name.Value }):
		l.problem(name.Pos, nearest.Suggest(name.Value, in.Names()), "index %s: view %s has no column %q", index, c.Name, name.Value)
	case !in.Fields[at].Type.Kind.Keyable():
		l.problem(name.Pos, "index a column of a scalar type", "index %s: column %s is an ARRAY, MAP or ROW", index, name.Value)
	case c.Counted && at >= in.Len()-c.Added:
		l.problem(name.Pos, "first rebuild the view with --backfill", "index %s: column %s was added without a backfill to a view that has no key", index, name.Value)
	}
	return at
}
