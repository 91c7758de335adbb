package mysql

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector/database"
)

// followCascades applies on_data_lost to the tables that a foreign key action may have changed, because InnoDB does not log
// those changes. A table outside a mirror only warns, unless its policy is resync.
func (l *logReader) followCascades() error {
	parents := l.Filter(func(r *tableReader) bool { return r.changes.deleted })
	for i := 0; i < len(parents); i++ {
		parent := parents[i]
		parent.changes.deleted = false
		for _, r := range l.Filter(func(r *tableReader) bool { return r.cascadesFrom(parent) }) {
			if !slices.Contains(parents, r) {
				parents = append(parents, r)
			}
			cause := fmt.Sprintf("a foreign key action can have changed rows after a change of table %s, and the binlog omits them", parent.table.name)
			if l.Resyncs(r) {
				l.ScheduleNext(r, cause)
			} else if r.Mirrored {
				return l.Blame(r, r.unlogged(cause))
			}
		}
	}
	return nil
}

func (r *tableReader) cascadesFrom(parent *tableReader) bool {
	return len(r.cascades) > 0 && slices.ContainsFunc(r.table.references, func(key database.ForeignKey) bool { return key.Parent == parent.table.name })
}
