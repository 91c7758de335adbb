package postgres

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

const (
	// moveBytes is how far the log goes on without a change of the table until the position
	// moves all the same, so that the server can forget that part: one of its files.
	moveBytes = 16 << 20
	// moveEvery is how often the position follows smaller amounts, because a slot also holds back VACUUM.
	moveEvery = 10 * time.Second
)

// changes is what a reader knows of the log that it reads.
type changes struct {
	message change
	columns []int // of the table as the log has it now, or -1; nil: it has not said
	kinds   []uint32
	txn     lsn // that is being read; 0: none
	at      int64
	n       int // its changes so far
	given   int // of them, before the connection was made
	values  [][]byte
	before  [][]byte

	afterRoot bool   // the previous message described the table
	leaf      uint32 // the relation that was described directly after it; 0: none

	// Values that stand apart and were not written again are not in the log. From the first row
	// that lacks one on, the messages of a batch are kept until the table was asked for them all.
	held    []byte // messages, each behind its place and its length
	waiting int    // how many
	lacking []missing
}

// missing is a row with values that the log does not have.
type missing struct {
	at     int // of its message in held
	key    [][]byte
	values [][]byte // what the table has now; nil: there is no such row any more
}

// follow gives the next changes of the log.
func (r *captureReader) follow(ctx context.Context, fetch *connector.Fetch) error {
	c := &r.changes
	if r.stream == nil {
		var err error
		by := r.keeper
		if r.keeper = nil; by == nil {
			if by, err = r.cfg.Server.connect(ctx, replication); err != nil {
				return err
			}
		}
		if r.stream, err = r.cfg.Server.follow(ctx, by, r.cfg.Slot, r.publication, r.lsn, &r.kept, r.report); err != nil {
			return err
		}
		if r.stream.system != r.at.System {
			return database.Unrecoverable(&connector.DataLost{Split: r.cfg.Slot, From: uint64(r.lsn), Reason: fmt.Sprintf("the WAL position belongs to a different server: the system identifier is %s, expected %s", r.stream.system, r.at.System)})
		}
		c.columns, c.txn, r.drained = nil, 0, false
	}
	defer r.stream.interrupt(ctx)()
	c.held, c.lacking, c.waiting = c.held[:0], c.lacking[:0], 0
	for {
		message, at, err := r.stream.next()
		if err != nil {
			return err
		}
		if message == nil {
			if c.txn == 0 {
				r.advanceTo(at)
			}
		} else if err := r.take(ctx, message, at, fetch); err != nil {
			return err
		}
		rows := r.rows.Len() + c.waiting
		idle := !r.stream.waits()
		switch {
		case rows >= database.MaxBatchRows || fetch.Bytes >= database.MaxBatchBytes || len(fetch.Rejected) >= database.MaxBatchRows:
		case r.holdState() != connector.BeforeHold:
		case idle && (rows > 0 || len(fetch.Rejected) > 0 || r.skipped != nil || r.warning != ""):
		case idle && c.txn == 0 && !r.drained && !r.stream.behind.Load():
		case c.txn == 0 && r.advanceDue():
		case rows == 0 && len(fetch.Rejected) == 0 && (r.auditDue() || r.snapshotDue()):
			return errAuditDue
		default:
			continue
		}
		if err := r.settle(ctx, fetch); err != nil {
			return err
		}
		if r.rows.Len() > 0 {
			fetch.Batch = r.rows.Finish(r.rows.Origin, 0)
		}
		if fetch.Drained = idle && c.txn == 0 && !r.stream.behind.Load(); !fetch.Drained {
			fetch.Lag = 1 // how much it is, only who reads it knows
		}
		return nil
	}
}

// take handles a message.
func (r *captureReader) take(ctx context.Context, message []byte, at lsn, fetch *connector.Fetch) error {
	c := &r.changes
	m := &c.message
	if err := m.decode(message); err != nil {
		return err
	}
	r.notePartition(m)
	switch m.kind {
	case msgBegin:
		if r.bound != nil && r.txn == 0 && m.lsn >= r.bound.lsn { // it commits after the bound
			r.advanceTo(m.lsn)
		}
		c.txn, c.at, c.n, c.given = m.lsn, m.at, 0, 0
		if r.txn == c.txn {
			c.given = r.at.Rows
		}
		return nil
	case msgCommit:
		if c.txn >= r.txn {
			r.txn, r.at.Rows = 0, 0
		}
		c.txn, r.lsn = 0, max(r.lsn, m.lsn)
		r.at.LastCommit = lastCommit{End: uint64(m.lsn), Time: m.at}
		return nil
	case msgRelation:
		if m.relation != r.table.id {
			return nil
		}
		return r.learn(ctx, &m.named)
	case msgTruncate:
		if !slices.Contains(m.emptied, r.table.id) {
			return nil
		}
	case msgInsert, msgUpdate, msgDelete:
		if m.relation != r.table.id {
			return nil
		}
	default:
		return nil
	}
	if c.n++; c.n <= c.given {
		return nil
	}
	if m.kind == msgTruncate {
		if err := r.rowsRemoved(at, "the table was emptied by TRUNCATE"); err != nil {
			return err
		}
	} else {
		fetch.Bytes += len(message)
		if len(c.held) > 0 || r.lacks(m) {
			r.hold(message, at, m)
		} else {
			r.change(m, at, nil, fetch)
		}
	}
	r.txn, r.at.Rows = c.txn, c.n
	return nil
}

// notePartition records the partitions that have changes, so that its loss is noticed even if it was created and
// dropped between two catalog checks. Before a partition's first change, the server describes the root and then the partition.
func (r *captureReader) notePartition(m *change) {
	c := &r.changes
	if r.table.relation != 'p' {
		return
	}
	if c.leaf != 0 && m.relation == r.table.id && (m.kind == msgInsert || m.kind == msgUpdate) {
		r.at.Catalog = r.at.Catalog.withPartition(c.leaf, m.named.name)
	}
	switch {
	case m.kind == msgType:
	case m.kind != msgRelation:
		c.afterRoot, c.leaf = false, 0
	case m.relation == r.table.id:
		c.afterRoot, c.leaf = true, 0
	case c.afterRoot:
		c.afterRoot, c.leaf = false, m.relation
	}
}

// learn finds the columns that are read in those that the log has from now on.
func (r *captureReader) learn(ctx context.Context, named *relation) error {
	c := &r.changes
	columns, kinds := make([]int, len(r.rows.Columns)), make([]uint32, len(r.rows.Columns))
	var names []string
	for _, column := range named.columns {
		names = append(names, column.name)
	}
	whole := true
	for i, name := range r.cfg.Schema.Names() {
		columns[i] = slices.Index(names, name)
		if whole = whole && columns[i] >= 0; columns[i] >= 0 {
			kinds[i] = named.columns[columns[i]].oid
		}
	}
	if slices.Equal(columns, c.columns) && slices.Equal(kinds, c.kinds) {
		return nil
	}
	if !whole || c.kinds != nil && !slices.Equal(kinds, c.kinds) {
		// A column has another type, which may still fit, or is missing: that is an error if
		// the table has it no more, and NULL if it has it since.
		side, err := r.aside(ctx)
		if err != nil {
			return err
		}
		t, err := r.cfg.Server.describe(ctx, side, r.cfg.Table)
		if err != nil {
			return err
		}
		rows, err := newRowReader(t, r.cfg.Schema, r.cfg.Key)
		if err != nil {
			return err
		}
		r.rows.Columns, r.rows.kinds = rows.Columns, rows.kinds
	}
	if c.kinds != nil {
		r.cfg.Server.Log.Info("the table definition has changed", "table", r.cfg.Table, "columns", strings.Join(names, ", "))
	}
	c.columns, c.kinds = columns, kinds
	return nil
}

// lacks tells whether values that are read are neither in a message nor in what the row was.
func (r *captureReader) lacks(m *change) bool {
	for _, at := range r.changes.columns {
		if at >= 0 && at < len(m.is) && m.is[at].unchanged && !m.whole {
			return true
		}
	}
	return false
}

// pick gives the values that are read of a row. What it lacks comes from what it was.
func (c *changes) pick(into [][]byte, row, was []field) [][]byte {
	into = into[:0]
	for _, at := range c.columns {
		var f field
		if at >= 0 && at < len(row) {
			f = row[at]
		}
		if f.unchanged && at < len(was) {
			f = was[at]
		}
		into = append(into, f.text)
	}
	return into
}

// change appends the rows of a message: what is gone under another key, and what is. More has
// values that the message lacks.
func (r *captureReader) change(m *change, at lsn, more *missing, fetch *connector.Fetch) {
	c := &r.changes
	if m.was != nil {
		c.before = c.pick(c.before, m.was, nil)
	}
	if m.is != nil {
		c.values = c.pick(c.values, m.is, m.was)
	}
	if m.kind == msgDelete || m.was != nil && !r.sameKey(c.before, c.values) {
		r.end(r.rows.Gone(c.before), c.before, at, batch.Delete, fetch)
	}
	if m.kind == msgDelete {
		return
	}
	if more != nil {
		if more.values == nil {
			return // the row is gone by now: the log tells of it soon
		}
		for i, column := range c.columns {
			if column >= 0 && column < len(m.is) && m.is[column].unchanged {
				c.values[i] = more.values[i]
			}
		}
	}
	kind := batch.Insert
	if m.kind == msgUpdate {
		kind = batch.UpdateAfter
	}
	r.end(r.rows.Row(c.values), c.values, at, kind, fetch)
}

func (r *captureReader) end(err error, values [][]byte, at lsn, kind batch.Kind, fetch *connector.Fetch) {
	if err != nil {
		fetch.Rejected = append(fetch.Rejected, r.rows.Reject(values, sequence(at), fmt.Sprintf("%s, LSN %s", r.table.name, at), err))
		return
	}
	r.rows.EndReadChange(r.changes.at, sequence(at), int32(r.changes.n), kind)
}

func (r *captureReader) sameKey(a, b [][]byte) bool {
	for _, at := range r.rows.Key {
		if !bytes.Equal(a[at], b[at]) {
			return false
		}
	}
	return true
}

// hold keeps a message until the table was asked for what some of them lack.
func (r *captureReader) hold(message []byte, at lsn, m *change) {
	c := &r.changes
	if r.lacks(m) {
		c.values = c.pick(c.values, m.is, m.was)
		miss := missing{at: len(c.held)}
		for _, k := range r.rows.Key {
			miss.key = append(miss.key, bytes.Clone(c.values[k]))
		}
		c.lacking = append(c.lacking, miss)
	}
	for _, n := range []uint64{uint64(at), uint64(c.at), uint64(c.n), uint64(len(message))} {
		c.held = binary.BigEndian.AppendUint64(c.held, n)
	}
	c.held, c.waiting = append(c.held, message...), c.waiting+1
}

// settle asks the table for values that the log lacks, and makes rows of the messages that wait for them.
func (r *captureReader) settle(ctx context.Context, fetch *connector.Fetch) error {
	c := &r.changes
	if len(c.held) == 0 {
		return nil
	}
	if err := r.ask(ctx); err != nil {
		return err
	}
	now, n := c.at, c.n
	next := 0
	for in := (cursor{rest: c.held}); len(in.rest) > 0; {
		from := len(c.held) - len(in.rest)
		at := lsn(in.double())
		c.at, c.n = int64(in.double()), int(in.double())
		if err := c.message.decode(in.take(int(in.double()))); err != nil {
			return err
		}
		var more *missing
		if next < len(c.lacking) && c.lacking[next].at == from {
			more = &c.lacking[next]
			next++
		}
		r.change(&c.message, at, more, fetch)
	}
	c.at, c.n = now, n
	return nil
}

// ask finds the rows that lack values, all at once.
func (r *captureReader) ask(ctx context.Context) error {
	c := &r.changes
	side, err := r.aside(ctx)
	if err != nil {
		return err
	}
	var arrays, same []string
	var values [][]byte
	for i, at := range r.rows.Key {
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
		same = append(same, fmt.Sprintf("t.%s = r.c%d::%s", quote(r.cfg.Schema.Fields[at].Name), i+1, r.rows.kinds[at]))
		texts := []byte{'{'}
		for j, miss := range c.lacking {
			if j > 0 {
				texts = append(texts, ',')
			}
			texts = append(texts, '"')
			for _, b := range miss.key[i] {
				if b == '"' || b == '\\' {
					texts = append(texts, '\\')
				}
				texts = append(texts, b)
			}
			texts = append(texts, '"')
		}
		values = append(values, append(texts, '}'))
	}
	var columns []string
	for _, name := range r.cfg.Schema.Names() {
		columns = append(columns, "t."+quote(name))
	}
	sql := fmt.Sprintf("SELECT r.n, %s FROM unnest(%s) WITH ORDINALITY AS r(%s, n) JOIN %s AS t ON %s", strings.Join(columns, ", "), strings.Join(arrays, ", "), numbered(len(arrays)), r.table.name, strings.Join(same, " AND "))
	found := side.ExecParams(ctx, sql, values, nil, nil, nil).Read()
	if found.Err != nil {
		return found.Err
	}
	for _, row := range found.Rows {
		n, err := strconv.Atoi(string(row[0]))
		if err != nil || n < 1 || n > len(c.lacking) {
			return fmt.Errorf("%w: row %q", errMessage, row[0])
		}
		c.lacking[n-1].values = row[1:]
	}
	return nil
}
