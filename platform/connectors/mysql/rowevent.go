package mysql

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/record/batch"
)

// image is a row of a row event.
type image struct {
	values  []any
	omitted []int // columns that a session with a reduced binlog_row_image did not write
}

// rowEvent emits the rows of an event of the captured table.
func (r *tableReader) rowEvent(ctx context.Context, e *replication.RowsEvent, partial bool) error {
	c := &r.changes
	kind, step := e.Type(), 1
	if partial || kind == replication.EnumRowsEventTypeUpdate {
		kind, step = replication.EnumRowsEventTypeUpdate, 2
	}
	if c.layout.source == nil || e.ColumnCount != e.Table.ColumnCount || len(e.Rows)%step != 0 {
		return fmt.Errorf("%w: the rows in a binlog event do not match the table definition in the preceding table map event", errEvent)
	}
	for i := 0; i < len(e.Rows); i += step {
		if c.n++; c.n <= c.given {
			continue
		}
		c.room = c.room[:0]
		row := image{e.Rows[i], e.SkippedColumns[i]}
		var err error
		switch kind {
		case replication.EnumRowsEventTypeDelete:
			err = r.insertOrDelete(ctx, batch.Delete, row)
		case replication.EnumRowsEventTypeUpdate:
			err = r.update(ctx, row, image{e.Rows[i+1], e.SkippedColumns[i+1]}, partial)
		default:
			err = r.insertOrDelete(ctx, batch.Insert, row)
		}
		if err != nil {
			return err
		}
		if c.xa == nil || c.xa.Emitted {
			r.at.Txn, r.at.Rows = r.log.current.txn, c.n
		}
	}
	return nil
}

// insertOrDelete emits a change that has a single row image.
func (r *tableReader) insertOrDelete(ctx context.Context, kind batch.Kind, row image) error {
	if err := r.revealLabels(ctx, kind, row); err != nil {
		return err
	}
	return r.deliverCompleted(ctx, r.format(kind, row, &r.changes.after), row)
}

// update emits an UPDATE, preceded by a delete if it changes the key.
func (r *tableReader) update(ctx context.Context, was, is image, partial bool) error {
	c := &r.changes
	is.omitted = slices.DeleteFunc(slices.Clone(is.omitted), func(at int) bool { // an omitted column has not changed
		is.values[at] = was.values[at]
		return !slices.Contains(was.omitted, at)
	})
	if err := r.revealLabels(ctx, batch.UpdateAfter, is); err != nil {
		return err
	}
	if err := r.revealLabels(ctx, batch.Delete, was); err != nil {
		return err
	}
	before, after := r.format(batch.Delete, was, &c.before), r.format(batch.UpdateAfter, is, &c.after)
	if r.keyless() || slices.ContainsFunc(r.Rows.Key, func(at int) bool { return string(before.Values[at]) != string(after.Values[at]) }) {
		r.deliver(before)
	}
	if partial && c.layout.hasJSONDiff(is) {
		if r.keyless() {
			return r.unlogged("a partial JSON update does not contain the new row")
		}
		current, err := r.lookUp(ctx, after.Values)
		if err != nil || current == nil { // a later event deletes the row or changes its key
			return err
		}
		after.Values, after.Error, is.omitted = current, "", nil
	}
	return r.deliverCompleted(ctx, after, is)
}

// hasJSONDiff reports whether a captured column of a partial update holds a list of modifications, possibly an empty one.
func (l *layout) hasJSONDiff(row image) bool {
	for i, at := range l.columns {
		if at >= 0 && l.readers[i].kind == gomysql.MYSQL_TYPE_JSON && row.values[at] != nil {
			if _, whole := row.values[at].(string); !whole {
				return true
			}
		}
	}
	return false
}

// lookUp returns the current row with the key of values, or nil. The locking read waits until the
// transaction in the binlog is visible.
func (r *tableReader) lookUp(ctx context.Context, values [][]byte) ([][]byte, error) {
	var columns, conditions []string
	for i, name := range r.cfg.Schema.Names() {
		if columns = append(columns, r.table.column(name).as(r.cfg.Schema.Fields[i].Type.Kind).read()); slices.Contains(r.Rows.Key, i) {
			conditions = append(conditions, r.keyCondition(i, values[i]))
		}
	}
	r.changes.queried = true
	return r.log.firstRow(ctx, "SELECT "+strings.Join(columns, ", ")+" FROM "+r.table.name+" WHERE "+strings.Join(conditions, " AND ")+" LOCK IN SHARE MODE")
}

// awaitQueriedRows makes checkpoints wait until the binlog has been read up to the time of the last lookUp.
func (r *tableReader) awaitQueriedRows(ctx context.Context) (err error) {
	l := r.log
	if !r.changes.queried || l.side == nil {
		return nil
	}
	r.changes.queried = false
	l.NoteNewerRows(r)
	l.stream.end, err = l.server.standing(ctx, l.side, l.master)
	return err
}

// keyCondition compares the captured column with the given index to a formatted value.
func (r *tableReader) keyCondition(index int, value []byte) string {
	c := r.table.column(r.cfg.Schema.Fields[index].Name)
	if c.class == bytesOf {
		value = hex.AppendEncode(nil, value)
	}
	return quote(c.name) + " = " + place{class: c.class}.literal(string(value))
}

// firstRow runs a query next to the binlog connection, and returns its first row or nil.
func (l *logReader) firstRow(ctx context.Context, sql string) ([][]byte, error) {
	c, err := l.aside(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := c.all(ctx, sql)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return rows[0], nil
}

// format returns the captured columns of a row as text, or only the key for a delete. The values are valid until the next row.
func (r *tableReader) format(kind batch.Kind, row image, into *[][]byte) change {
	c := &r.changes
	ch := change{Kind: kind, Values: (*into)[:0]}
	for i, at := range c.layout.columns {
		var text []byte
		var err error
		switch {
		case at < 0, kind == batch.Delete && !r.keyless() && !slices.Contains(r.Rows.Key, i):
		case slices.Contains(row.omitted, at):
			err = errors.New("the value is missing from the binlog; set binlog_row_image = 'FULL' in all sessions")
		case c.layout.readers[i].usesMaskedLabel(row.values[at]):
			err = errMaskedLabel
		case row.values[at] != nil:
			from := len(c.room)
			c.room, err = c.layout.readers[i].append(slices.Grow(c.room, 1), row.values[at]) // an empty string must not be nil
			if err == nil {
				text = slices.Clip(c.room[from:])
			}
		}
		if ch.Values = append(ch.Values, text); err != nil && ch.Error == "" {
			ch.Error = fmt.Sprintf("column %s: %v", c.layout.readers[i].name, err)
		}
	}
	*into = ch.Values
	return ch
}

// emit appends a change to the batch, or to the rejected records.
func (r *tableReader) emit(ch change) {
	c := &r.log.current
	if r.inSnapshot() {
		return
	}
	r.log.Rows++
	var err error
	switch {
	case ch.Error != "":
		err = errors.New(ch.Error)
	case ch.Kind == batch.Truncate:
		r.Rows.Truncated()
	case ch.Kind == batch.Delete:
		err = r.Rows.Deleted(ch.Values)
	default:
		err = r.Rows.Row(ch.Values)
	}
	sequence := c.file<<32 | c.at.At&(1<<32-1)
	if err != nil {
		r.Pending.Rejected = append(r.Pending.Rejected, r.Rows.Reject(ch.Values, sequence, fmt.Sprintf("%s, binlog %s:%d", r.table.name, c.at.File, c.at.At), err))
		if !r.Rows.Outdated(ch.Kind, ch.Values) {
			return
		}
		ch.Kind = batch.Delete
	}
	r.Rows.EndReadChange(c.time, sequence, int32(r.changes.n), ch.Kind)
}
