package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// pageRows is how many rows a question asks for: the database then reads the key's index, and
// sorts nothing.
const pageRows = 50_000

// copying is a snapshot of the table that is being read, on the connection for questions.
type copying struct {
	begun int64 // microseconds: the time of its rows
	page  *pgconn.ResultReader
	read  int // of page
	key   database.LastKey
}

// patient keeps the database from ending a transaction whose rows are taken slowly.
const patient = "; SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 0"

// copyFrom begins to read a snapshot; empty: the table as it is now.
func (r *captureReader) copyFrom(ctx context.Context, snapshot string) error {
	if r.table.rowSecurity {
		return database.Lasting(nil, "%s", r.rowSecurityText(r.table))
	}
	c, err := r.aside(ctx)
	if err != nil {
		return err
	}
	sql := "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
	if snapshot != "" {
		sql += "; SET TRANSACTION SNAPSHOT '" + snapshot + "'"
	}
	if err := run(ctx, c, sql+patient); err != nil {
		return r.cfg.Server.explain(err)
	}
	r.copying = &copying{begun: time.Now().UnixMicro()}
	return nil
}

// copyNext gives the next rows of the snapshot.
func (r *captureReader) copyNext(ctx context.Context, fetch *connector.Fetch) error {
	if r.copying == nil {
		if err := r.copyFrom(ctx, ""); err != nil {
			return err
		}
	}
	p := r.copying
	if p.page == nil {
		p.page, p.read = r.page(), 0
	}
	socket := r.side.Conn() // the field may be nil by the time that it is interrupted
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })()
	read := p.read
	for r.rows.Len() < database.MaxBatchRows && len(fetch.Rejected) < database.MaxBatchRows && fetch.Bytes < database.MaxBatchBytes && p.page.NextRow() {
		p.read++
		values := p.page.Values()
		for _, v := range values {
			fetch.Bytes += len(v)
		}
		p.key.Note(values, r.rows.Key)
		if err := r.rows.Row(values); err != nil {
			fetch.Rejected = append(fetch.Rejected, r.rows.Reject(values, sequence(r.lsn), fmt.Sprintf("%s, row with key %s", r.table.name, p.key.Texts()), err))
		} else {
			r.rows.EndReadChange(p.begun, sequence(r.lsn), int32(p.read), batch.Insert)
		}
	}
	if p.read == read { // the page has ended
		if _, err := p.page.Close(); err != nil {
			return err
		}
		p.page = nil
		if p.read == pageRows {
			return r.copyNext(ctx, fetch)
		}
		r.at.Copying, r.at.Key, r.at.Copied, r.copying = false, nil, 0, nil
		if err := run(ctx, r.side, "COMMIT"); err != nil { // all was read nevertheless
			hangUp(r.side)
			r.side = nil
		}
		return nil
	}
	r.at.Key, r.at.Copied = p.key.Texts(), r.at.Copied+int64(p.read-read)
	fetch.Lag = uint64(max(r.table.rows-r.at.Copied, 1)) // at least this is not the end
	if r.rows.Len() > 0 {
		fetch.Batch = r.rows.Finish(r.rows.Origin, 0)
	}
	return nil
}

// page asks for the rows behind the last key.
func (r *captureReader) page() *pgconn.ResultReader {
	key, parameters := r.rows.tuple(1)
	sql := "SELECT " + quoteAll(r.cfg.Schema.Names()) + " FROM " + r.table.name
	var values [][]byte
	if r.at.Key != nil {
		sql += " WHERE (" + key + ") > (" + parameters + ")"
		for _, k := range r.at.Key {
			values = append(values, []byte(k))
		}
	}
	sql += fmt.Sprintf(" ORDER BY %s LIMIT %d", key, pageRows)
	// Its context is that of each call which reads it.
	return r.side.ExecParams(context.Background(), sql, values, nil, nil, nil)
}
