package pipelines

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// BrokenViews describes the persistent plain views that a replacement of materialized views would make unreadable, or
// would give other rows, each as "view NAME (reason)".
func BrokenViews(state *catalog.State, namespace string, before, after []View) (broken []string) {
	for i := range after {
		name := after[i].Name
		if _, isTopic := state.Topic(namespace, name); !isTopic || slices.ContainsFunc(before, func(v View) bool { return v.Name == name }) {
			continue
		}
		for t := range state.Tables(namespace) {
			if t.View && slices.Contains(frontend.ParseSQL(nil, t.Statement).Uses(), catalog.ObjectOf(catalog.ObjectTable, name)) {
				broken = append(broken, fmt.Sprintf("view %s (it reads topic %s, which the new view of that name would hide)", t.Name, name))
			}
		}
	}
	for i := range before {
		old := &before[i]
		at := slices.IndexFunc(after, func(v View) bool { return v.Name == old.Name })
		removed := func(name string) bool { return old.hasColumn(name) && (at < 0 || !after[at].hasColumn(name)) }
		if !slices.ContainsFunc(old.Columns, func(c view.Column) bool { return removed(c.Name) }) {
			continue
		}
		for t := range state.Tables(namespace) {
			if !t.View || !strings.Contains(t.Statement, old.Name) {
				continue
			}
			v := frontend.StoredView(t.Statement)
			if v == nil {
				continue
			}
			record, reads := v.Option(syntax.ReadsPrefix + old.Name)
			used, _ := record.Columns() // it was validated
			if column := slices.IndexFunc(used, removed); reads && at < 0 {
				broken = append(broken, fmt.Sprintf("view %s (view %s is removed)", t.Name, old.Name))
			} else if column >= 0 {
				broken = append(broken, fmt.Sprintf("view %s (column %s of view %s is removed)", t.Name, used[column], old.Name))
			}
		}
	}
	return broken
}

func (v *View) hasColumn(name string) bool {
	return slices.ContainsFunc(v.Columns, func(c view.Column) bool { return c.Name == name })
}
