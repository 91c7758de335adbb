package mysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// advanceEvery is how often the position of a quiet table is checkpointed, so that it stays ahead of binlog expiry.
const advanceEvery = 10 * time.Second

// transaction is the state of reading the binlog.
type transaction struct {
	at      spot
	rotated spot                  // where the last rotation led
	file    uint64                // the number in the name of the file
	made    *gomysql.MysqlGTIDSet // MySQL's transactions that have been read; nil if GTIDs are not used

	txn   string                 // the current transaction; empty if there is none
	id    gtid                   // its GTID in MariaDB
	gtid  *replication.GTIDEvent // its GTID in MySQL
	whole bool                   // it has a BEGIN and an end, as opposed to a single statement
	time  int64
	// changed is set if it may have changed a captured table, or the position of one.
	changed bool
}

// changes is the state of decoding the changes of one table.
type changes struct {
	layout   layout
	verified verification
	queried  bool // see awaitQueriedRows

	n          int            // its changes in the current transaction so far
	given      int            // how many of them were emitted before the connection was made
	savepoints map[string]int // the value of n at each
	xa         *prepared      // nil if it is not an XA transaction
	xaRoom     int            // how many bytes of it can be held back

	before, after [][]byte // buffers for the values of a row
	room          []byte
}

func (r *tableReader) captured(m *replication.TableMapEvent) bool {
	return string(m.Table) == r.table.bare && string(m.Schema) == r.table.schema
}

func (l *logReader) captured(m *replication.TableMapEvent) bool {
	return l.Any(func(r *tableReader) bool { return r.captured(m) })
}

// eachStreaming calls do for every table whose changes are read, until it fails.
func (l *logReader) eachStreaming(do func(*tableReader) error) error {
	return l.Each(func(r *tableReader) error {
		if r.at.Added {
			return nil
		}
		return do(r)
	})
}

// connect starts reading the binlog at the position.
func (l *logReader) connect(ctx context.Context) (err error) {
	l.current, l.Drained, l.graph = transaction{}, false, nil
	err = l.withConnection(ctx, func(c *conn) error {
		if err := l.checkBinlog(ctx, c); err != nil {
			return err
		}
		return l.checkHistory(ctx, c)
	})
	if err == nil {
		l.current.made, err = parseGTIDSet(l.at.Made)
	}
	if err == nil {
		err = l.eachStreaming(func(r *tableReader) error {
			if r.changes.layout.source, r.changes.xa, r.changes.verified = nil, nil, (verification{}); r.at.Columns != nil {
				return nil
			}
			return r.tryResolve(ctx)
		})
	}
	if err == nil {
		l.stream, err = l.server.follow(ctx, l.master, l.at, l.decodes)
	}
	return err
}

// Prepare implements cdc.Driver. Added tables join once the reader has caught up, where their definitions are known.
func (l *logReader) Prepare(ctx context.Context) error {
	if at := l.Cursor(); !at.Open && !at.Partial && !at.Behind && l.Any((*tableReader).AwaitsAdmission) {
		l.syncGTIDs()
		l.at.noteSnapshot()
		_ = l.Close()
		for _, r := range l.Tables {
			if r.AwaitsAdmission() {
				r.at.Added, r.at.Columns, r.at.Prepared = false, nil, nil
			}
		}
		if l.bound == nil {
			l.DelayForForeignKeys(!l.Tables[0].Mirrored)
		}
	}
	if l.stream != nil {
		return nil
	}
	return l.connect(ctx)
}

// Follow implements cdc.Driver.
func (l *logReader) Follow(ctx context.Context) error {
	f := l.stream
	defer f.interrupt(ctx)()
	f.in.BeforeWait = func() error { return f.renewDeadline(ctx) }
	if err := l.Collect(ctx, f.in); err != nil {
		return err
	}
	return l.Each(func(r *tableReader) error { return r.awaitQueriedRows(ctx) })
}

// Step implements cdc.Driver.
func (l *logReader) Step(ctx context.Context) error {
	e, err := l.stream.next(ctx)
	if err != nil {
		return err
	}
	l.current.at = l.stream.at
	if err := l.take(ctx, e); err != nil || l.current.txn != "" {
		return err
	}
	return l.recheckReplication(ctx)
}

// take handles an event.
func (l *logReader) take(ctx context.Context, e event) error {
	c := &l.current
	switch body := e.Event.(type) {
	case *replication.RotateEvent:
		c.file, _ = strconv.ParseUint(c.at.File[strings.LastIndexByte(c.at.File, '.')+1:], 10, 32)
		c.rotated = c.at
	case *replication.FormatDescriptionEvent: // follows each rotation
		if c.txn == "" && !l.master.maria {
			if l.at.Spot = c.rotated; c.made == nil {
				l.at.Created = int64(e.Header.Timestamp)
			}
		}
	case *replication.MariadbGTIDEvent:
		c.id = gtid{domain: body.GTID.DomainID, server: body.GTID.ServerID, sequence: body.GTID.SequenceNumber}
		if l.start(e, c.id.String(), !body.IsStandalone()); body.Flags&mariaPreparedXA != 0 {
			l.beginXA()
		}
	case *replication.GTIDEvent:
		l.startGTID(e, body)
	case *replication.GtidTaggedLogEvent:
		l.startGTID(e, &body.GTIDEvent)
	case *replication.XIDEvent:
		l.end()
	case *replication.QueryEvent:
		return l.query(ctx, e, body)
	case *replication.ExecuteLoadQueryEvent: // LOAD DATA in statement format
		const fixedBytes = 26
		if start := fixedBytes + int(body.StatusVars); start+int(body.SchemaLength) < len(e.body) {
			rest := e.body[start:]
			return l.statement(ctx, string(rest[int(body.SchemaLength)+1:]), rest[:body.SchemaLength], false, false)
		}
	case *replication.TableMapEvent:
		if err := l.loadCascades(ctx); err != nil {
			return err
		}
		return l.eachStreaming(func(r *tableReader) error {
			if !r.captured(body) {
				return nil
			}
			if err := r.learn(ctx, body, e.body); err != nil {
				return err
			}
			return r.verifyDefinition(ctx, body)
		})
	case *replication.RowsEvent:
		if err := l.noteCascades(body); err != nil {
			return err
		}
		return l.eachStreaming(func(r *tableReader) error {
			if !r.captured(body.Table) {
				return nil
			}
			c.changed = true
			l.Bytes, r.Pending.Bytes = l.Bytes+len(e.body), r.Pending.Bytes+len(e.body)
			return r.rowEvent(ctx, body, e.Header.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT)
		})
	case *replication.TransactionPayloadEvent: // a compressed transaction
		for _, inner := range body.Events {
			if err := l.take(ctx, event{inner, inner.RawData[replication.EventHeaderSize:]}); err != nil {
				return err
			}
		}
	default:
		if e.Header.EventType == replication.XA_PREPARE_LOG_EVENT {
			defer l.end()
			return l.Each(func(r *tableReader) error { return r.prepareXA(len(e.body) > 0 && e.body[0] != 0) })
		}
	}
	return nil
}

// startGTID starts a transaction of MySQL.
func (l *logReader) startGTID(e event, g *replication.GTIDEvent) {
	if l.current.made == nil || e.Header.EventType == replication.ANONYMOUS_GTID_EVENT {
		l.start(e, l.spotName(), false)
		return
	}
	l.start(e, formatGTID(g), false)
	l.current.gtid = g
}

// spotName names a transaction without a GTID by the position before it.
func (l *logReader) spotName() string { return fmt.Sprintf("%s:%d", l.at.Spot.File, l.at.Spot.At) }

// start starts a transaction.
func (l *logReader) start(e event, name string, whole bool) {
	c := &l.current
	c.txn, c.whole, c.time = name, whole, int64(e.Header.Timestamp)*1e6
	for _, r := range l.Tables {
		if r.changes.n, r.changes.given, r.changes.savepoints = 0, 0, nil; r.at.Txn == name {
			r.changes.given = r.at.Rows
		}
	}
}

// end moves the position past the current transaction.
func (l *logReader) end() {
	c := &l.current
	if l.master.maria {
		l.at.GTIDs.note(c.id)
	} else {
		l.at.Spot = c.at
	}
	if g := c.gtid; g != nil {
		c.made.AddGTIDWithTag([replication.SidLength]byte(g.SID), g.Tag, g.GNO)
	}
	if l.at.Last = (lastTransaction{}); c.gtid != nil || c.made == nil {
		l.at.Last = lastTransaction{Name: c.txn, Time: c.time}
	}
	if c.changed {
		l.at.noteChange()
	}
	c.txn, c.gtid, c.changed = "", nil, false
	for _, r := range l.Tables {
		r.at.Txn, r.at.Rows, r.changes.xa = "", 0, nil
	}
}

// query handles transaction control, and passes other statements on.
func (l *logReader) query(ctx context.Context, e event, q *replication.QueryEvent) error {
	c := &l.current
	sql := executedText(string(q.Query), l.master.maria)
	first, rest, _ := strings.Cut(sql, " ")
	second, operand, _ := strings.Cut(rest, " ")
	switch {
	case first == "BEGIN", first == "XA" && second == "START":
		if c.txn == "" { // before MySQL 5.7 no GTID event precedes it
			l.start(e, l.spotName(), true)
		}
		if c.whole = true; first == "XA" {
			l.beginXA()
		}
	case first == "XA" && second == "END":
		for _, r := range l.Tables {
			if r.changes.xa != nil {
				r.changes.xa.XID = operand
			}
		}
	case first == "XA":
		c.changed = true
		defer l.end()
		return l.eachStreaming(func(r *tableReader) error { return r.finishXA(operand, second == "COMMIT") })
	case first == "COMMIT":
		l.end()
	case first == "SAVEPOINT":
		for _, r := range l.Tables {
			if r.changes.savepoints == nil {
				r.changes.savepoints = map[string]int{}
			}
			r.changes.savepoints[strings.ToLower(rest)] = r.changes.n
		}
	case first == "ROLLBACK":
		if rest == "" {
			defer l.end()
		}
		// Rows that are rolled back reach the binlog if the transaction also used a temporary or nontransactional table.
		return l.eachStreaming(func(r *tableReader) error {
			if !r.table.atomic || r.changes.n <= r.changes.savepoints[strings.ToLower(operand)] {
				return nil
			}
			return r.unlogged(fmt.Sprintf("the binlog contains rows that were later undone by %q, in a transaction that also created or dropped a temporary table, or changed a nontransactional table", sql))
		})
	default:
		return l.statement(ctx, sql, q.Schema, isStrict(q.StatusVars), usesTemporaryTable(e))
	}
	return nil
}

// beginXA marks the current transaction as an XA transaction.
func (l *logReader) beginXA() {
	l.current.changed = true
	for _, r := range l.Tables {
		if !r.at.Added {
			r.beginXA()
		}
	}
}
