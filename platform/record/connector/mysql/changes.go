package mysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/weirstream/weir/platform/record/connector"
)

// advanceEvery is how often the position of a quiet table is checkpointed, so that it stays ahead of binlog expiry.
const advanceEvery = 10 * time.Second

// changes is the state of reading the binlog.
type changes struct {
	layout layout

	at   spot
	file uint64                // the number in the name of the file
	made *gomysql.MysqlGTIDSet // MySQL's transactions that have been read; nil: GTIDs are not used

	txn        string                 // the current transaction; empty: none
	id         gtid                   // its GTID in MariaDB
	gtid       *replication.GTIDEvent // its GTID in MySQL
	whole      bool                   // it has a BEGIN and an end, as opposed to a single statement
	n          int                    // its changes so far
	given      int                    // how many of them were emitted before the connection was made
	time       int64
	savepoints map[string]int // the value of n at each
	xa         *prepared      // nil: it is not an XA transaction
	xaRoom     int            // how many bytes of it can be held back

	before, after [][]byte // buffers for the values of a row
	room          []byte
}

func (r *captureReader) captured(m *replication.TableMapEvent) bool {
	return string(m.Schema) == r.table.schema && string(m.Table) == r.table.bare
}

// connect starts reading the binlog at the position.
func (r *captureReader) connect(ctx context.Context) (err error) {
	c := &r.changes
	c.txn, c.at, c.layout.source, c.xa, c.gtid, r.drained = "", spot{}, nil, nil, nil, false
	if c.made, err = parseGTIDSet(r.at.Made); err == nil {
		err = r.checkHistory(ctx)
	}
	if err == nil && r.at.Columns == nil {
		err = r.tryResolve(ctx)
	}
	if err == nil {
		r.stream, err = r.cfg.Server.follow(ctx, r.master, r.at, r.captured)
	}
	return err
}

// follow reads the next changes from the binlog.
func (r *captureReader) follow(ctx context.Context, fetch *connector.Fetch) error {
	c := &r.changes
	if r.stream == nil {
		if err := r.connect(ctx); err != nil {
			return err
		}
	}
	defer r.stream.interrupt(ctx)()
	for {
		e, err := r.stream.next(ctx)
		if err != nil {
			return err
		}
		c.at = r.stream.at
		if err := r.take(ctx, e, fetch); err != nil {
			return err
		}
		idle := !r.stream.waits()
		drained := idle && c.txn == "" && !r.stream.behind() && !r.at.Resnapshot
		switch {
		case r.rows.Full(fetch), r.snapshotDue(), r.holdState() != connector.BeforeHold:
		case idle && (r.rows.Len() > 0 || len(fetch.Rejected) > 0 || r.skipped != nil || r.warning != ""):
		case drained && !r.drained:
		case c.txn == "" && r.advanceDue():
		default:
			continue
		}
		if r.rows.Len() > 0 {
			fetch.Batch = r.rows.Finish(r.rows.Origin, 0)
		}
		if fetch.Drained = drained; !drained {
			fetch.Lag = 1 // the amount is unknown until it has been read
		}
		return nil
	}
}

// snapshotDue reports whether a scheduled snapshot can start. Catching up first lets one snapshot serve several causes.
func (r *captureReader) snapshotDue() bool {
	return r.at.Resnapshot && r.stream != nil && r.changes.txn == "" && !r.stream.behind()
}

func (r *captureReader) advanceDue() bool {
	return r.changes.at != r.advanced && time.Since(r.advancedAt) >= advanceEvery
}

// take handles an event.
func (r *captureReader) take(ctx context.Context, e event, fetch *connector.Fetch) error {
	c := &r.changes
	switch body := e.Event.(type) {
	case *replication.RotateEvent:
		c.file, _ = strconv.ParseUint(c.at.File[strings.LastIndexByte(c.at.File, '.')+1:], 10, 32)
		if c.txn == "" && !r.master.maria {
			r.at.Spot = c.at
		}
	case *replication.MariadbGTIDEvent:
		c.id = gtid{domain: body.GTID.DomainID, server: body.GTID.ServerID, sequence: body.GTID.SequenceNumber}
		if r.start(e, c.id.String(), !body.IsStandalone()); body.Flags&mariaPreparedXA != 0 {
			r.beginXA()
		}
	case *replication.GTIDEvent:
		r.startGTID(e, body)
	case *replication.GtidTaggedLogEvent:
		r.startGTID(e, &body.GTIDEvent)
	case *replication.XIDEvent:
		r.end()
	case *replication.QueryEvent:
		return r.query(ctx, e, body, fetch)
	case *replication.ExecuteLoadQueryEvent: // LOAD DATA in statement format
		const fixedBytes = 26
		if start := fixedBytes + int(body.StatusVars); start+int(body.SchemaLength) < len(e.body) {
			rest := e.body[start:]
			return r.statement(ctx, string(rest[int(body.SchemaLength)+1:]), rest[:body.SchemaLength], false)
		}
	case *replication.TableMapEvent:
		if r.captured(body) {
			return r.learn(ctx, body, e.body)
		}
	case *replication.RowsEvent:
		if r.captured(body.Table) {
			fetch.Bytes += len(e.body)
			return r.rowEvent(ctx, body, e.Header.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT, fetch)
		}
	case *replication.TransactionPayloadEvent: // a compressed transaction
		for _, inner := range body.Events {
			if err := r.take(ctx, event{inner, inner.RawData[replication.EventHeaderSize:]}, fetch); err != nil {
				return err
			}
		}
	default:
		if e.Header.EventType == replication.XA_PREPARE_LOG_EVENT {
			r.prepareXA(len(e.body) > 0 && e.body[0] != 0, fetch)
		}
	}
	return nil
}

// startGTID starts a transaction of MySQL.
func (r *captureReader) startGTID(e event, g *replication.GTIDEvent) {
	if r.changes.made == nil || e.Header.EventType == replication.ANONYMOUS_GTID_EVENT {
		r.start(e, r.spotName(), false)
		return
	}
	r.start(e, formatGTID(g), false)
	r.changes.gtid = g
}

// spotName names a transaction without a GTID by the position before it.
func (r *captureReader) spotName() string { return fmt.Sprintf("%s:%d", r.at.Spot.File, r.at.Spot.At) }

// start starts a transaction.
func (r *captureReader) start(e event, name string, whole bool) {
	c := &r.changes
	c.txn, c.whole, c.n, c.given, c.time, c.savepoints = name, whole, 0, 0, int64(e.Header.Timestamp)*1e6, nil
	if r.at.Txn == name {
		c.given = r.at.Rows
	}
}

// end moves the position past the current transaction.
func (r *captureReader) end() {
	c := &r.changes
	if r.master.maria {
		r.at.GTIDs.note(c.id)
	} else {
		r.at.Spot = c.at
	}
	if g := c.gtid; g != nil {
		c.made.AddGTIDWithTag([replication.SidLength]byte(g.SID), g.Tag, g.GNO)
	}
	if r.at.Last = (lastTransaction{}); c.gtid != nil || c.made == nil {
		r.at.Last = lastTransaction{Name: c.txn, Time: c.time}
	}
	r.at.Txn, r.at.Rows, c.txn, c.gtid, c.xa = "", 0, "", nil, nil
}

// query handles transaction control, and passes other statements on.
func (r *captureReader) query(ctx context.Context, e event, q *replication.QueryEvent, fetch *connector.Fetch) error {
	c := &r.changes
	sql := string(q.Query)
	first, rest, _ := strings.Cut(sql, " ")
	second, operand, _ := strings.Cut(rest, " ")
	switch {
	case first == "BEGIN", first == "XA" && second == "START":
		if c.txn == "" { // before MySQL 5.7 no GTID event precedes it
			r.start(e, r.spotName(), true)
		}
		if c.whole = true; first == "XA" {
			r.beginXA()
		}
	case first == "XA" && second == "END":
		if c.xa != nil {
			c.xa.XID = operand
		}
	case first == "XA":
		return r.finishXA(operand, second == "COMMIT", fetch)
	case first == "COMMIT":
		r.end()
	case first == "SAVEPOINT":
		if c.savepoints == nil {
			c.savepoints = map[string]int{}
		}
		c.savepoints[strings.ToLower(rest)] = c.n
	case first == "ROLLBACK":
		// Rows that are rolled back reach the binlog if the transaction also changed a nontransactional table.
		undone := r.table.atomic && c.n > c.savepoints[strings.ToLower(operand)]
		if rest == "" {
			r.end()
		}
		if undone {
			return r.unlogged(fmt.Sprintf("the binlog contains rows that were later undone by %q, in a transaction that also changed a nontransactional table", sql))
		}
	default:
		return r.statement(ctx, sql, q.Schema, isStrict(q.StatusVars))
	}
	return nil
}
