package postgres

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
)

// changes is the state of decoding the changes of one table.
type changes struct {
	columns     []int // indexes in the WAL's current description of the table, or -1; nil until it is described
	kinds       []uint32
	names       []string // of all columns in the WAL
	expressions string   // of the generated columns; empty until it is needed
	values      [][]byte
	before      [][]byte

	// unidentified names the table or partition whose replica identity lacks a key column.
	unidentified string
	enums        []int // the columns that are read and have an enum type

	afterRoot bool   // the previous message described the table
	leaf      uint32 // the relation that was described directly after it; 0 if there is none
	// writtenLeaves are the partitions that the current transaction has described and then written to.
	writtenLeaves []uint32

	skipped bool // see awaitSkippedRows

	// The WAL omits unchanged TOAST values. From the first row that lacks one, the messages of a batch are held until all missing values
	// have been read from the table.
	held    []byte // messages, each preceded by its LSN and length
	lacking []missing
	locked  bool // the last query for them has timed out
	// heldKeys are the key hashes of the held rows. These have not been decoded yet, so they may become dead letters.
	heldKeys map[uint64]bool
}

// missing is a row with values that the WAL omits.
type missing struct {
	at     int // of its message in held
	xid    uint32
	key    [][]byte
	record []byte   // see recordText
	values [][]byte // the table's current values; nil if the row no longer exists
}

// take handles a change of the table.
func (r *tableReader) take(message []byte, at lsn, m *change) error {
	if r.preparing.noteWriter(r.log.current.xid); r.at.Contains.contains(&r.log.current) {
		return nil
	}
	if m.kind == msgTruncate && (!r.log.Shared || r.cfg.TruncateLosesData || r.table.relation == 'p' && !r.sweeps()) { // the catalog check would report each partition
		return r.rowsRemoved(at, "the table was emptied by TRUNCATE")
	}
	if name := r.changes.unidentified; name != "" && (m.kind == msgUpdate || m.kind == msgDelete) {
		if err := r.rowsRemoved(at, "a row was changed while the replica identity of "+name+" did not contain the key"); err != nil {
			return err
		}
	}
	r.noteLabels(m)
	r.log.Rows, r.log.Bytes = r.log.Rows+1, r.log.Bytes+len(message)
	r.Pending.Bytes += len(message)
	if len(r.changes.held) > 0 || r.lacks(m) {
		r.hold(message, at, m)
	} else {
		r.change(m, at, nil)
	}
	return nil
}

// notePartition records the partitions that have changes, so that its loss is noticed even if it was created and
// dropped between two catalog checks. Before a partition's first change, the server describes the root and then the partition.
func (r *tableReader) notePartition(m *change) {
	c := &r.changes
	if c.leaf != 0 && m.relation == r.table.id && (m.kind == msgInsert || m.kind == msgUpdate) {
		r.at.Catalog = r.at.Catalog.withPartition(c.leaf, r.log.current.xid, m.named.name, slices.Contains(c.writtenLeaves, c.leaf))
		if !slices.Contains(c.writtenLeaves, c.leaf) {
			c.writtenLeaves = append(c.writtenLeaves, c.leaf)
		}
	} else if m.kind == msgBegin {
		c.writtenLeaves = c.writtenLeaves[:0]
	}
	switch {
	case m.kind == msgType:
	case m.kind != msgRelation:
		c.afterRoot, c.leaf = false, 0
	case m.relation == r.table.id:
		c.afterRoot, c.leaf = true, 0
	case c.afterRoot:
		if c.afterRoot, c.leaf = false, m.relation; !m.named.identifies(r.cfg.Key) {
			c.unidentified = m.named.name // its changes are reported as those of the root, so this applies to all that follow
		}
	}
}

// learn locates the captured columns in the WAL's new description of the table.
func (r *tableReader) learn(ctx context.Context, named *relation) error {
	c := &r.changes
	if err := r.settle(ctx); err != nil { // held messages have the previous columns
		return err
	}
	columns, kinds := make([]int, len(r.rows.Columns)), make([]uint32, len(r.rows.Columns))
	var names []string
	for _, column := range named.columns {
		names = append(names, column.name)
	}
	for i, name := range r.cfg.Schema.Names() {
		columns[i] = slices.Index(names, name)
		if columns[i] >= 0 {
			kinds[i] = named.columns[columns[i]].oid
		} else if r.table.generates(name) {
			columns[i] = unloggedColumn
		}
	}
	c.names, c.expressions = names, ""
	r.noteDefinition(named)
	if slices.Equal(columns, c.columns) && slices.Equal(kinds, c.kinds) {
		return nil
	}
	if r.misplacedColumn(r.table, names) >= 0 || c.kinds != nil && !slices.Equal(kinds, c.kinds) {
		// A column has another type, which may still fit, or is missing: that is an error if
		// the table no longer has it, and otherwise NULL until a new snapshot.
		side, err := r.log.aside(ctx)
		if err != nil {
			return err
		}
		t, err := r.cfg.Server.describeWith(ctx, side, r.cfg.Table, r.log.lockPolicy(omitSizes))
		if err != nil {
			return err
		}
		rows, err := r.planRows(t)
		if err != nil {
			return err
		}
		r.rows.Columns, r.rows.kinds = rows.Columns, rows.kinds
		if column := r.misplacedColumn(t, names); column >= 0 {
			if err := r.correctMissingColumn(ctx, side, column); err != nil {
				return err
			}
		}
	}
	if c.kinds != nil {
		r.cfg.Server.Log.Info("the table definition has changed", "table", r.cfg.Table, "columns", strings.Join(names, ", "))
	}
	c.columns, c.kinds = columns, kinds
	return nil
}

// lacks reports whether a message omits values that have to be looked up in the table.
func (r *tableReader) lacks(m *change) bool {
	return m.kind != msgTruncate && slices.ContainsFunc(r.changes.columns, m.omits) && !r.usesStoredValues(m)
}

// pick returns the captured values of a row. Omitted values are taken from the old row.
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

// change appends the rows of a message: a delete if the key has changed, and the new row. more contains the values that the message omits.
func (r *tableReader) change(m *change, at lsn, more *missing) {
	if m.kind == msgTruncate {
		r.rows.Truncated()
		r.end(nil, nil, at, batch.Truncate)
		return
	}
	c := &r.changes
	if m.was != nil {
		c.before = c.pick(c.before, m.was, nil)
	}
	if m.is != nil {
		c.values = c.pick(c.values, m.is, m.was)
	}
	if m.kind == msgDelete || m.was != nil && (r.keyless() || !r.sameKey(c.before, c.values)) {
		r.end(r.rows.Deleted(c.before), c.before, at, batch.Delete)
	}
	if m.kind == msgDelete {
		return
	}
	if more != nil && r.Draining {
		if needed, err := r.checkDroppedValues(m); err != nil {
			if needed {
				r.end(err, c.values, at, batch.UpdateAfter)
			}
			return
		}
	}
	if more != nil && more.values == nil && r.table.rowSecurity {
		r.end(errHiddenRow, c.values, at, batch.UpdateAfter)
		return
	}
	if more != nil && more.values == nil {
		c.skipped = !r.Draining
		return // the row has been deleted or has another key, as the WAL will show
	}
	for i, column := range c.columns {
		switch {
		case !m.omits(column):
		case more != nil:
			c.values[i] = more.values[i]
		default:
			c.values[i] = r.placeholder(i)
		}
	}
	kind := batch.Insert
	if m.kind == msgUpdate {
		kind = batch.UpdateAfter
	}
	r.end(r.rows.Row(c.values), c.values, at, kind)
}

func (r *tableReader) end(err error, values [][]byte, at lsn, kind batch.Kind) {
	if r.noteStored(values, kind, err); err != nil {
		r.Pending.Rejected = append(r.Pending.Rejected, r.rows.Reject(values, sequence(at), fmt.Sprintf("%s, LSN %s", r.table.name, at), err))
		if !r.rows.Outdated(kind, values) {
			return
		}
		kind = batch.Delete
	}
	r.rows.EndReadChange(r.log.current.time, sequence(at), int32(r.log.current.n), kind)
}

func (r *tableReader) sameKey(a, b [][]byte) bool {
	for _, at := range r.rows.Key {
		if !bytes.Equal(a[at], b[at]) {
			return false
		}
	}
	return true
}

// hold buffers a message until the omitted values of the held messages have been read from the table.
func (r *tableReader) hold(message []byte, at lsn, m *change) {
	c := &r.changes
	lacks := r.lacks(m)
	if c.values = c.pick(c.values, m.is, m.was); m.is != nil && r.storedValues {
		c.heldKeys[r.keyHash(c.values)] = true
	}
	if lacks {
		miss := missing{at: len(c.held), xid: r.log.current.xid}
		for _, k := range r.rows.Key {
			miss.key = append(miss.key, bytes.Clone(c.values[k]))
		}
		if slices.Contains(c.columns, unloggedColumn) && r.inCatalog() {
			miss.record = r.recordText(m)
		}
		c.lacking = append(c.lacking, miss)
	}
	for _, n := range []uint64{uint64(at), uint64(r.log.current.time), uint64(r.log.current.n), uint64(len(message))} {
		c.held = binary.BigEndian.AppendUint64(c.held, n)
	}
	c.held = append(c.held, message...)
}

// settle reads the values that the WAL omits from the table, and converts the held messages to rows.
func (r *tableReader) settle(ctx context.Context) error {
	c := &r.changes
	if len(c.held) == 0 {
		return nil
	}
	defer c.forgetHeld()
	if err := r.ask(ctx); c.locked && codeOf(err) == lockNotAvailable {
		r.log.ScheduleNext(r, "the table was locked when values that the WAL omits were queried")
	} else if err != nil {
		return err
	}
	txn := &r.log.current
	now, n := txn.time, txn.n
	next := 0
	var m change
	for in := (cursor{rest: c.held}); len(in.rest) > 0; {
		from := len(c.held) - len(in.rest)
		at := lsn(in.double())
		txn.time, txn.n = int64(in.double()), int(in.double())
		if err := m.decode(in.take(int(in.double()))); err != nil {
			return err
		}
		var more *missing
		if next < len(c.lacking) && c.lacking[next].at == from {
			more = &c.lacking[next]
			next++
		}
		r.change(&m, at, more)
	}
	txn.time, txn.n = now, n
	return nil
}

func (c *changes) forgetHeld() {
	c.held, c.lacking = nil, nil
	clear(c.heldKeys)
}

// ask queries all rows with omitted values together.
func (r *tableReader) ask(ctx context.Context) error {
	if !r.canLookUp() {
		return nil
	}
	c := &r.changes
	side, err := r.log.aside(ctx)
	if err != nil {
		return err
	}
	if all, err := r.compute(ctx, side); all || err != nil {
		return err
	}
	xids := make([]uint32, len(c.lacking))
	for i := range xids {
		xids[i] = c.lacking[i].xid
	}
	if err := awaitVisibility(ctx, side, xids); err != nil {
		return err
	}
	var arrays, same []string
	var values [][]byte
	for i, at := range r.rows.Key {
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
		same = append(same, fmt.Sprintf("t.%s = r.c%d::%s", r.rows.kinds[at].operand(r.currentName(at)), i+1, r.rows.kinds[at].name))
		keys := make([][]byte, len(c.lacking))
		for j, miss := range c.lacking {
			keys[j] = miss.key[i]
		}
		values = append(values, arrayText(keys))
	}
	var columns []string
	for i := range r.cfg.Schema.Fields {
		column := "NULL"
		if name := r.currentName(i); name != "" {
			column = "t." + quote(name)
		}
		columns = append(columns, column)
	}
	sql := fmt.Sprintf("SELECT r.n, %s FROM unnest(%s) WITH ORDINALITY AS r(%s, n) JOIN %s AS t ON %s", strings.Join(columns, ", "), strings.Join(arrays, ", "), numbered(len(arrays)), r.table.name, strings.Join(same, " AND "))
	found, err := r.lookUp(ctx, side, sql, values...)
	if err != nil {
		return err
	}
	for _, row := range found {
		n, err := strconv.Atoi(string(row[0]))
		if err != nil || n < 1 || n > len(c.lacking) {
			return fmt.Errorf("%w: unexpected row number %q", errMessage, row[0])
		}
		if miss := &c.lacking[n-1]; miss.values == nil {
			miss.values = row[1:]
		}
	}
	return nil
}
