package mysql

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
)

// deliverCompleted delivers a change. If a reduced binlog_row_image omits captured columns, the table's current row replaces
// the image. That row can be newer than the change; see awaitQueriedRows.
func (r *tableReader) deliverCompleted(ctx context.Context, ch change, row image) error {
	if ch.Kind != batch.Delete && r.canComplete(row) {
		current, err := r.lookUp(ctx, ch.Values)
		if n := numberOf(err); n == noSuchTable || n == noSuchColumn { // later DDL; the change becomes a dead letter
			r.deliver(ch)
			return nil
		}
		if err != nil {
			return err
		}
		if current == nil { // a later event deletes the row or changes its key
			return nil
		}
		ch.Values, ch.Error = current, ""
	}
	r.deliver(ch)
	return nil
}

// canComplete reports whether an image omits captured columns that a lookup can supply. A prepared XA transaction would block
// the lookup, and the columns of a mirrored table can have been renamed since.
func (r *tableReader) canComplete(row image) bool {
	captured := func(at int) bool { return slices.Contains(r.changes.layout.columns, at) }
	if !slices.ContainsFunc(row.omitted, captured) || r.keyless() || r.Mirrored || r.changes.xa != nil {
		return false
	}
	var key [][]byte
	return r.format(batch.Delete, row, &key).Error == ""
}
