package mysql

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"
)

// InnoDB does not log the changes of foreign key actions. The reader therefore watches the parents, including uncaptured ones.

// The flags of a row event that rule out unlogged actions.
const (
	noForeignKeyChecks = 1 << 1
	logsForeignKeys    = 1 << 4 // USE_SQL_FOREIGN_KEY_F, from MySQL 9.6 on
)

// cascade is an action that may have run.
type cascade struct {
	action  *keyAction
	deletes bool // it has deleted the child's rows, instead of updating them
	// afterDDL is set if only a schema change keeps the reader from ruling it out. That does not prove a loss of data.
	afterDDL bool
}

// loadCascades reads the graph, unless no statement has outdated it.
func (l *logReader) loadCascades(ctx context.Context) error {
	if l.graph != nil {
		return nil
	}
	readers := l.Filter(func(r *tableReader) bool { return r.hasCascades })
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

// noteCascades handles the actions that a row event can have started.
func (l *logReader) noteCascades(e *replication.RowsEvent) error {
	switch parent := l.parentOf(e.Table); {
	case parent == nil, e.Type() == replication.EnumRowsEventTypeInsert, e.Flags&(noForeignKeyChecks|logsForeignKeys) != 0:
	case e.Type() == replication.EnumRowsEventTypeDelete:
		l.noteDelete(parent, false)
	default:
		unknown := int(e.ColumnCount) != len(parent.columns) || len(e.Rows) == 0
		l.noteUpdate(parent, unknown, func(column string) bool {
			return unknown || changesColumn(e, slices.IndexFunc(parent.columns, func(name string) bool { return strings.EqualFold(name, column) }))
		})
	}
	return l.followCascades()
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
	return l.followCascades()
}

// dropsForeignKey reports whether a clause of ALTER TABLE may remove a foreign key, which the graph then lacks.
func dropsForeignKey(clause tokens) bool {
	return clause.accept("DROP") && clause.accept("FOREIGN", "CONSTRAINT")
}

// followCascades corrects the tables that the recorded actions may have changed. The actions of an XA transaction wait for its commit.
func (l *logReader) followCascades() error {
	cascaded := l.cascaded
	l.cascaded = nil
	for _, c := range cascaded {
		for _, r := range c.action.child.readers {
			if !c.deletes && !slices.ContainsFunc(c.action.columns, r.subject(nil).captures) {
				continue
			}
			cause := fmt.Sprintf("a foreign key action can have changed rows of table %s after a change of table %s, and the binlog omits them", r.table.name, quote(c.action.parent[1]))
			if xa := r.changes.xa; xa != nil {
				xa.Cascade = cause
			} else if err := r.followCascade(cause, c.afterDDL); err != nil {
				return l.Blame(r, err)
			}
		}
	}
	return nil
}

// followCascade takes a new snapshot. on_data_lost applies to a mirror, and to a source without snapshots.
func (r *tableReader) followCascade(cause string, afterDDL bool) error {
	switch {
	case r.Snapshots && (!r.Mirrored || afterDDL || r.log.Resyncs(r)):
		r.log.ScheduleNext(r, cause)
	case afterDDL:
		r.log.Correct(r, cause, true)
	default:
		return r.unlogged(cause)
	}
	return nil
}
