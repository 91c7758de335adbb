package mysql

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/record/connector"
)

// InnoDB does not log the changes of foreign key actions. The reader therefore watches the parents, including uncaptured ones.

// cascade is an action that may have run.
type cascade struct {
	action  *keyAction
	deletes bool // it has deleted the child's rows, instead of updating them
	// afterDDL is set if only a schema change keeps the reader from ruling it out. That causes a resync with any policy.
	afterDDL bool
}

// followsCascades reports whether cascades affect the table's state. Other tables only get a warning.
func (r *tableReader) followsCascades() bool {
	return r.Mirrored || r.OnDataLost == connector.ResyncOnLoss
}

// loadCascades reads the graph, unless no statement has outdated it.
func (l *logReader) loadCascades(ctx context.Context) error {
	if l.graph != nil {
		return nil
	}
	readers := l.Filter(func(r *tableReader) bool { return r.followsCascades() && len(r.cascades) > 0 })
	if readers == nil {
		l.graph = &cascadeGraph{}
		return nil
	}
	return l.withConnection(ctx, func(c *conn) (err error) {
		l.graph, err = l.server.readCascadeGraph(ctx, c, readers)
		return err
	})
}

func (l *logReader) parentOf(m *replication.TableMapEvent) *cascadeTable {
	if l.graph == nil || l.graph.tables == nil {
		return nil
	}
	return l.graph.find(tableID{string(m.Schema), string(m.Table)})
}

// decodes reports whether the reader requires the values in a table's row events.
func (l *logReader) decodes(m *replication.TableMapEvent) bool {
	parent := l.parentOf(m)
	return parent != nil && slices.ContainsFunc(parent.children, func(a *keyAction) bool { return a.onUpdate }) || l.captured(m)
}

// noteCascades records the actions that a row event can have started.
func (l *logReader) noteCascades(e *replication.RowsEvent) {
	switch parent := l.parentOf(e.Table); {
	case parent == nil, e.Type() == replication.EnumRowsEventTypeInsert:
	case e.Type() == replication.EnumRowsEventTypeDelete:
		l.noteDelete(parent, false)
	default:
		unknown := int(e.ColumnCount) != len(parent.columns) || len(e.Rows) == 0
		l.noteUpdate(parent, unknown, func(column string) bool {
			return unknown || changesColumn(e, slices.IndexFunc(parent.columns, func(name string) bool { return strings.EqualFold(name, column) }))
		})
	}
}

func changesColumn(e *replication.RowsEvent, at int) bool {
	for i := 1; i < len(e.Rows); i += 2 {
		if at < 0 || !slices.Contains(e.SkippedColumns[i], at) && (slices.Contains(e.SkippedColumns[i-1], at) || !reflect.DeepEqual(e.Rows[i-1][at], e.Rows[i][at])) {
			return true
		}
	}
	return false
}

func (l *logReader) noteDelete(parent *cascadeTable, afterDDL bool) {
	for _, a := range parent.children {
		if a.onDelete {
			l.noteCascade(cascade{a, a.deletes, afterDDL})
		}
	}
}

func (l *logReader) noteUpdate(parent *cascadeTable, afterDDL bool, changes func(column string) bool) {
	for _, a := range parent.children {
		if a.onUpdate && slices.ContainsFunc(a.parentColumns, changes) {
			l.noteCascade(cascade{a, false, afterDDL})
		}
	}
}

func (l *logReader) noteCascade(c cascade) {
	if slices.Contains(l.cascaded, c) {
		return
	}
	if l.cascaded = append(l.cascaded, c); c.deletes {
		l.noteDelete(c.action.child, c.afterDDL)
	} else {
		l.noteUpdate(c.action.child, c.afterDDL, func(column string) bool { return hasName(c.action.columns, column) })
	}
}

// noteRenamedParents handles a statement that may have renamed a parent, whose earlier events have a name that the graph lacks.
func (l *logReader) noteRenamedParents(ctx context.Context, sql string) error {
	ts := tokenize(sql)
	if !slices.ContainsFunc(ts, func(t token) bool { return t.is("RENAME") }) {
		return nil
	}
	if err := l.loadCascades(ctx); err != nil {
		return err
	}
	for id, parent := range l.graph.tables {
		if slices.ContainsFunc(ts, func(t token) bool { return strings.EqualFold(t.text, id[1]) }) {
			l.noteDelete(parent, true)
			l.noteUpdate(parent, true, func(string) bool { return true })
		}
	}
	return nil
}

// dropsForeignKey reports whether a clause of ALTER TABLE may remove a foreign key, which the graph then lacks.
func dropsForeignKey(clause tokens) bool {
	return clause.accept("DROP") && clause.accept("FOREIGN", "CONSTRAINT")
}

// followCascades applies on_data_lost to the tables that the recorded actions may have changed.
func (l *logReader) followCascades() error {
	cascaded := l.cascaded
	l.cascaded = nil
	for _, c := range cascaded {
		cause := fmt.Sprintf("a foreign key action can have changed rows after a change of table %s, and the binlog omits them", quote(c.action.parent[1]))
		for _, r := range c.action.child.readers {
			if l.Resyncs(r) || r.Mirrored && c.afterDDL {
				l.ScheduleNext(r, cause)
			} else if r.Mirrored {
				return l.Blame(r, r.unlogged(cause))
			}
		}
	}
	return nil
}
