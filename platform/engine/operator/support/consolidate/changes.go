package consolidate

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Changes consolidates a changelog.
//
// With a key, each key has at most one insert, update or delete, in the order of the keys' last changes. Database sinks
// order superseded rows in the same way. Without a key, all deletes precede all inserts, so that a consumer that knows a
// key never sees two rows with it.
type Changes struct {
	*Table
	config     jobgraph.NetChanges
	ids, rows  *packed.Format
	idColumns  []int
	idValues   []frame.Column
	id, packed []byte
	out        *batch.Builder
	emit       func(*batch.Batch) error
}

// NewChanges returns an empty changelog of the operator's only input. Flush passes its batches to emit.
func NewChanges(ctx *operator.Context, config jobgraph.NetChanges, emit func(*batch.Batch) error) (*Changes, error) {
	in, identity := ctx.Inputs[0], &schema.Schema{}
	c := &Changes{Table: NewTable(ctx), config: config, rows: packed.NewWithSignedZero(in), out: batch.NewBuilder(in), emit: emit}
	names := in.Names()
	if config.Keyed {
		names = config.Key
	}
	for _, name := range names {
		at := in.Index(name)
		if at < 0 {
			return nil, fmt.Errorf("key column %q is not in the schema %s", name, in)
		}
		c.idColumns, identity.Fields = append(c.idColumns, at), append(identity.Fields, in.Fields[at])
	}
	c.ids, c.idValues = packed.New(identity), make([]frame.Column, len(names))
	return c, nil
}

// Append adds a batch, and releases it.
func (c *Changes) Append(b *batch.Batch) error {
	defer b.Release()
	defer clear(c.idValues)
	for i, at := range c.idColumns {
		c.idValues[i] = b.Columns[at]
	}
	for i := range b.Len() {
		row := b.Row(i)
		c.id, c.packed = c.ids.Append(c.id[:0], c.idValues, row), c.rows.Append(c.packed[:0], b.Columns, row)
		if err := c.Add(c.id, c.packed, b.Time(row), batch.TakesBack(b.Kind(row))); err != nil {
			return err
		}
	}
	return nil
}

// Flush emits the net changes since the last call.
func (c *Changes) Flush() error {
	phase, write := BySign, c.writeCounted
	if c.config.Keyed {
		phase, write = c.keyedPhase, c.writeKeyed
	}
	if err := c.Drain(phase, write); err != nil || c.out.Len() == 0 {
		return err
	}
	return c.emit(c.out.Finish("", 0))
}

// BySign skips the entries whose changes cancel out, and puts retractions before inserts.
func BySign(e *Entry) Phase {
	switch {
	case e.Count < 0:
		return First
	case e.Count > 0:
		return Second
	}
	return Skip
}

func (c *Changes) keyedPhase(e *Entry) Phase {
	cameAndWent := e.Retracted && len(e.Before) == 0 && !c.config.Inexact
	unchanged := !e.Retracted && bytes.Equal(e.Before, e.Row) && !c.config.Upsert // an upsert also restores a missing row
	if cameAndWent || unchanged {
		return Skip
	}
	return First
}

func (c *Changes) writeCounted(e *Entry) error {
	kind := batch.Insert
	if e.Count < 0 {
		kind = batch.Delete
	}
	for range max(e.Count, -e.Count) {
		if err := c.write(e.Row, e.Time, kind); err != nil {
			return err
		}
	}
	return nil
}

func (c *Changes) writeKeyed(e *Entry) error {
	switch existed := len(e.Before) > 0; {
	case e.Retracted && existed:
		return c.write(e.Before, e.Time, batch.Delete)
	case e.Retracted:
		return c.write(e.Row, e.Time, batch.Delete)
	case !existed:
		return c.write(e.Row, e.Time, batch.Insert)
	case !c.config.Upsert:
		if err := c.write(e.Before, e.Time, batch.UpdateBefore); err != nil {
			return err
		}
	}
	return c.write(e.Row, e.Time, batch.UpdateAfter)
}

// write keeps both halves of an update in one batch.
func (c *Changes) write(row []byte, time int64, kind batch.Kind) error {
	if err := c.rows.Read(row, c.out.Rows, 0); err != nil {
		return fmt.Errorf("cannot read a consolidated row: %w", err)
	}
	if c.out.EndChange(time, kind); kind == batch.UpdateBefore || !c.out.Full() {
		return nil
	}
	return c.emit(c.out.Finish("", 0))
}
