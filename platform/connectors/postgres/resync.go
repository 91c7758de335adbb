package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// ResyncDue implements cdc.Member. Changes from before the cause would supersede the new rows with outdated values.
func (r *tableReader) ResyncDue() bool {
	return r.at.AwaitXID == 0 && uint64(r.log.lsn) >= r.at.SnapshotAfter && r.recheck == 0
}

// NoteResync implements cdc.Member.
func (r *tableReader) NoteResync() {
	if r.at.Resyncing() {
		r.at.SnapshotAfter = max(r.at.SnapshotAfter, 1)
		return
	}
	r.at.SnapshotAfter = 0
	if r.requireCheck(); !r.log.Any(r.log.Inconsistent) { // the same migration may have rewritten other tables
		for _, other := range r.log.Tables {
			other.requireCheck()
		}
	}
}

// PlanChunk implements cdc.Member.
func (r *tableReader) PlanChunk(c *cdc.Chunk) (func(context.Context) error, error) {
	l, t, from := r.log, r.table, r.log.lsn
	rows, err := r.planRows(t)
	if err != nil {
		return nil, err
	}
	var stale staleKeys
	c.Rows, c.OnRow = rows.RowReader, func(values [][]byte, err error) {
		if r.storedValues && r.mayBeRejected(values, batch.Insert, err) {
			stale = stale.with(r.keyHash(values), true)
		}
	}
	return func(ctx context.Context) (err error) {
		if l.chunks, err = l.server.reuse(ctx, l.chunks); err == nil && c.AwaitCommits {
			err = awaitWriters(ctx, l.chunks, t)
		}
		if err != nil {
			return err
		}
		end, hidden, err := l.readChunk(ctx, t, rows, c)
		switch {
		case err != nil:
			return alteredMeanwhile(err)
		case hidden:
			return connector.Permanentf(nil, "%s", r.rowSecurityText(t))
		case end < from:
			return l.earlierState()
		}
		c.Reached = func() bool {
			r.at.Stale, stale = r.at.Stale.union(stale), staleKeys{}
			return l.lsn >= end
		}
		return nil
	}, nil
}

func (l *logReader) earlierState() error {
	return &connector.Fault{Text: fmt.Sprintf("the server at %s answers queries from an earlier state than that of its replication stream", l.server.Address())}
}

// alteredMeanwhile replaces the error of a query for an outdated definition. The next check names the cause.
func alteredMeanwhile(err error) error {
	if codeOf(err) == undefinedTable || codeOf(err) == undefinedColumn {
		return errAltering
	}
	return err
}

// readChunk fills a chunk. It returns the end of the WAL afterward, and whether row-level security applies. With READ COMMITTED, the
// snapshot is taken after the table's lock, so a table that was just rewritten does not appear empty.
func (l *logReader) readChunk(ctx context.Context, t *table, rows *rowReader, c *cdc.Chunk) (end lsn, hidden bool, err error) {
	results := l.chunks.ExecBatch(ctx, transactionOf(readCommitted, rows.pageQuery(t, c.After, c.Limit),
		statement{sql: "SELECT " + currentLSN + ", (SELECT " + rowSecurityApplies + " FROM pg_class AS c WHERE oid = " + t.oid + ")"}))
	var wal string
	for i, room := -prologueStatements, true; results.NextResult(); i++ {
		result := results.ResultReader()
		for result.NextRow() {
			switch i {
			case 0:
				room = room && c.Add(result.Values(), rows.Key)
			case 1:
				wal, hidden = string(result.Values()[0]), isTrue(result.Values()[1])
			}
		}
		_, _ = result.Close() // results reports the error
	}
	if err = results.Close(); err == nil {
		end, err = parseLSN(wal)
	}
	return end, hidden, err
}

// tableWriters lists the transactions that have written to a table or its partitions. A transaction keeps its locks until it is visible.
const tableWriters = "WITH RECURSIVE tree(oid) AS (SELECT " + tableOID + " UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) " +
	"SELECT transactionid FROM pg_locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock' AND granted AND virtualtransaction IN " +
	"(SELECT virtualtransaction FROM pg_locks WHERE relation IN (TABLE tree) AND mode IN ('RowExclusiveLock', 'AccessExclusiveLock') AND granted)"

// awaitWriters waits for the transactions that are writing to a table now, because the WAL may already contain their commits.
func awaitWriters(ctx context.Context, c *pgconn.PgConn, t *table) error {
	writers, err := query(ctx, c, tableWriters, t.oid)
	for retry := (backoff.Policy{Initial: time.Millisecond, Max: pollEvery}).Start(); err == nil && len(writers) > 0; {
		if !backoff.Sleep(ctx, retry.Next()) {
			return ctx.Err()
		}
		writers, err = query(ctx, c, "SELECT transactionid FROM pg_locks WHERE mode = 'ExclusiveLock' AND granted AND transactionid::text = ANY ($1::text[])",
			string(arrayText(slices.Concat(writers...))))
	}
	return err
}
