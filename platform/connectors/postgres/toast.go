package postgres

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// The WAL omits TOAST values that an UPDATE does not change. The table may have a newer value by now, so a placeholder
// is emitted instead where possible. The operator that stores the table's rows replaces it by the previous value.

var (
	textPlaceholder  = []byte(changerow.Placeholder)
	byteaPlaceholder = hex.AppendEncode([]byte(`\x`), textPlaceholder)
)

// usesStoredValues reports whether the stored row can supply all values that an UPDATE omits.
func (r *tableReader) usesStoredValues(m *change) bool {
	if !r.storedValues || r.cfg.Start != Initial || r.log.Inconsistent(r) || m.was != nil {
		return false
	}
	for i, at := range r.changes.columns {
		if m.omits(at) && (at == unloggedColumn || r.placeholder(i) == nil || slices.Contains(r.rows.Key, i)) {
			return false
		}
	}
	c := &r.changes
	c.values = c.pick(c.values, m.is, nil)
	key := r.keyHash(c.values)
	return !r.at.Stale.contains(key) && !c.heldKeys[key]
}

// placeholder returns the text that decodes to the placeholder in a column, or nil if its type has none.
func (r *tableReader) placeholder(column int) []byte {
	switch kind := r.cfg.Schema.Fields[column].Type.Kind; {
	case kind == schema.Binary && r.changes.kinds[column] == byteaOID:
		return byteaPlaceholder
	case kind == schema.Utf8:
		return textPlaceholder
	}
	return nil
}

// omits reports whether a value of the new row is neither in the message nor in its old row.
func (m *change) omits(column int) bool {
	// The old row of a partition is marked as whole according to the replica identity of its root, but filled according to
	// its own. A TOAST value is never NULL.
	return column == unloggedColumn && m.is != nil || column >= 0 && column < len(m.is) && m.is[column].unchanged && (!m.whole || column >= len(m.was) || m.was[column].text == nil)
}

var errHiddenRow = errors.New("the WAL omits an unchanged TOAST value of this row, and row-level security may have hidden the row from the query for that value; grant BYPASSRLS, and resync the table")

// awaitSkippedRows makes checkpoints wait until the WAL has shown what became of the rows that a query did not find.
func (r *tableReader) awaitSkippedRows(ctx context.Context) error {
	l := r.log
	if !r.changes.skipped || l.side == nil {
		return nil
	}
	r.changes.skipped = false
	l.NoteNewerRows(r)
	rows, err := query(ctx, l.side, "SELECT "+currentLSN)
	if err == nil {
		l.stream.end, err = parseLSN(string(rows[0][0]))
	}
	l.stream.behind.Store(true)
	l.stream.tell()
	return err
}

// visibilityTimeout limits the wait for a commit that is in the WAL to become visible to other sessions.
const visibilityTimeout = 30 * time.Second

// awaitVisibility waits until queries see some transactions. A commit is streamed before that, for example while
// it waits for a synchronous standby, and a row that a query does not find would count as deleted. A transaction holds the
// lock on its ID until it is visible.
func awaitVisibility(ctx context.Context, c *pgconn.PgConn, transactions []uint32) error {
	var xids []string
	for _, xid := range transactions {
		xids = append(xids, strconv.FormatUint(uint64(xid), 10))
	}
	list := "{" + strings.Join(slices.Compact(xids), ",") + "}"
	retry := backoff.Policy{Initial: time.Millisecond, Max: 100 * time.Millisecond, Timeout: visibilityTimeout}.Start()
	for {
		pending, err := query(ctx, c, "SELECT transactionid FROM pg_catalog.pg_locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock' "+
			"AND granted AND transactionid::text = ANY($1::text[]) LIMIT 1", list)
		if err != nil || len(pending) == 0 {
			return err
		}
		if !retry.Wait(ctx) {
			return cmp.Or(ctx.Err(), fmt.Errorf("cannot query the table: transaction %s is committed, but is still not visible after %s; "+
				"check the synchronous standbys, or set REPLICA IDENTITY FULL to avoid queries for TOAST values", pending[0][0], visibilityTimeout))
		}
	}
}

// lookUp runs a query for omitted values. The other tables of a mirror do not wait long for this table's lock.
func (r *tableReader) lookUp(ctx context.Context, c *pgconn.PgConn, sql string, values ...[]byte) (textRows, error) {
	timeout := time.Duration(0)
	if r.changes.locked {
		timeout = time.Millisecond
	} else if r.Mirrored {
		timeout = mirrorLockTimeout
	}
	results, err := executeAll(ctx, c, readCommitted, statement{sql: fmt.Sprint("SET LOCAL lock_timeout = ", timeout.Milliseconds())}, statement{sql: sql, values: values})
	if r.changes.locked = r.Mirrored && codeOf(err) == lockNotAvailable; err != nil {
		return nil, err
	}
	return results[1].Rows, nil
}

// mirrorLockTimeout is the wait after which a mirror skips the changes of a locked table, and resynchronizes it.
const mirrorLockTimeout = 5 * time.Second
