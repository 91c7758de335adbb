package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// pageRows is the number of rows per query. With this limit, the database reads the key's index instead of sorting.
const pageRows = 50_000

// snapshot is an open transaction on the side connection, in which tables are copied.
type snapshot struct {
	begun    int64 // the time of its rows, in microseconds
	exported bool  // by the slot, so the WAL continues exactly where it ends
}

// page is the result of one query for a table's rows.
type page struct {
	*pgconn.ResultReader
	read int
	key  database.LastKey
}

// openSnapshot imports an exported snapshot, or takes a new one if the name is empty.
func (l *logReader) openSnapshot(ctx context.Context, exported string) error {
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	if err := run(ctx, c, beginRead(exported)); err != nil {
		return l.server.explain(err)
	}
	l.snapshot = &snapshot{begun: time.Now().UnixMicro(), exported: exported != ""}
	return nil
}

// closeSnapshot ends the snapshot after its last table.
func (l *logReader) closeSnapshot(ctx context.Context) {
	if l.snapshot == nil || l.Any((*tableReader).Copying) {
		return
	}
	l.snapshot = nil
	results, err := l.side.Exec(ctx, "SELECT "+currentLSN+"; COMMIT").ReadAll()
	if err == nil && l.stream != nil { // it is behind until it has the changes that were made during the snapshot
		l.stream.end, err = parseLSN(string(results[0].Rows[0][0]))
		l.stream.opened = time.Now()
	}
	if err != nil { // all rows have been read nevertheless
		l.closeStream()
		hangUp(l.side)
		l.side = nil
	}
}

// CopyNext implements cdc.Member.
func (r *tableReader) CopyNext(ctx context.Context) error {
	if r.table.rowSecurity {
		return connector.Permanentf(nil, "%s", r.rowSecurityText(r.table))
	}
	if r.page == nil && r.keyless() {
		if r.log.snapshot == nil || !r.log.snapshot.exported {
			r.at.Copying, r.at.Copied = false, 0
			r.log.Correct(r, "the initial snapshot was interrupted", true)
			r.log.closeSnapshot(ctx)
			return nil
		}
		r.beginKeyless(ctx)
	}
	if r.log.snapshot == nil {
		if err := r.log.openSnapshot(ctx, ""); err != nil {
			return err
		}
	}
	if r.page == nil { // each call that reads the result applies its own context
		q := r.rows.pageQuery(r.table, r.at.Key, pageRows)
		r.page = &page{ResultReader: r.log.side.ExecParams(context.Background(), q.sql, q.values, nil, nil, nil)}
	}
	p, fetch := r.page, &r.Pending.Fetch
	r.at.Replaying = r.log.Shared && !r.log.snapshot.exported
	socket := r.log.side.Conn() // the field may be nil by the time that it is interrupted
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })()
	read, limit := p.read, fetchsize.From(ctx)
	for !r.rows.Full(fetch) && (p.read == read || !limit.Reached(p.read-read)) && p.NextRow() {
		p.read++
		values := p.Values()
		for _, v := range values {
			fetch.Bytes += len(v)
		}
		if !r.keyless() {
			p.key.Note(values, r.rows.Key)
		}
		err := r.rows.Row(values)
		if r.noteStored(values, batch.Insert, err); err != nil {
			fetch.Rejected = append(fetch.Rejected, r.rows.Reject(values, sequence(r.log.lsn), fmt.Sprintf("%s, row with key %s", r.table.name, p.key.Texts()), err))
		} else {
			r.rows.EndReadChange(r.log.snapshot.begun, sequence(r.log.lsn), int32(p.read), batch.Insert)
		}
	}
	if p.read == read { // the page has ended
		if _, err := p.Close(); err != nil {
			return err
		}
		r.page = nil
		if p.read == pageRows && !r.keyless() {
			return r.CopyNext(ctx)
		}
		r.at.Copying, r.at.Key, r.at.Copied = false, nil, 0
		r.EndSnapshot()
		r.log.closeSnapshot(ctx)
		return nil
	}
	r.at.Key, r.at.Copied = p.key.Texts(), r.at.Copied+int64(p.read-read)
	fetch.Lag = uint64(max(r.table.rows-r.at.Copied, 1)) // at least 1, because the snapshot is not complete
	return nil
}

// pageQuery returns the query for the rows after a key, which can be nil.
func (r *rowReader) pageQuery(t *table, after []string, limit int) (q statement) {
	key, parameters := r.tuple(1)
	if q.sql = "SELECT " + quoteAll(r.Schema().Names()) + " FROM " + t.name; after != nil {
		q.sql += " WHERE (" + key + ") > (" + parameters + ")"
	}
	for _, k := range after {
		q.values = append(q.values, []byte(k))
	}
	q.sql += fmt.Sprintf(" ORDER BY %s LIMIT %d", key, limit)
	return q
}
