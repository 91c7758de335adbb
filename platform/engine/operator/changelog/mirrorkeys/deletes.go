package mirrorkeys

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// pageKeys is the number of keys that a scan holds in memory.
	pageKeys  = 1024
	timeBytes = 8
)

// The times of the delete log, in microseconds.
const (
	deleteRetention = int64(6 * time.Hour / time.Microsecond)
	// restartGrace lets a resync start before the log is pruned, however long the job was stopped.
	restartGrace  = int64(time.Hour / time.Microsecond)
	pruneInterval = int64(time.Minute / time.Microsecond)
)

func (o *Operator) remove(slot state.Slot, key []byte, now int64) error {
	o.ctx.State.DeleteEntry(slot, liveKeys, key)
	o.entry = append(binary.BigEndian.AppendUint64(o.entry[:0], uint64(now)), key...)
	return o.ctx.State.PutEntry(slot, deleteLog, o.entry, o.nextCheckpoint)
}

func (o *Operator) truncate(t *table) error {
	o.ctx.State.Clear(o.slot(t.Source.Name), duplicates)
	return o.deleteExcept(t, nil)
}

// deleteExcept deletes the rows that have not occurred in a generation.
func (o *Operator) deleteExcept(t *table, generation []byte) error {
	now := o.ctx.Clock()
	return o.emitDeletes(t, liveKeys, generation, func(slot state.Slot, key []byte) ([]byte, error) { return key, o.remove(slot, key, now) })
}

// replayDeletes emits a Mark and repeats the recent deletes. The destination lacks them if it was rolled back or the table
// was stale, and a snapshot restores only the rows that exist.
func (o *Operator) replayDeletes(t *table) error {
	if err := o.emit(mirror.Mark, t, nil); err != nil {
		return err
	}
	return o.emitDeletes(t, deleteLog, nil, func(slot state.Slot, entry []byte) ([]byte, error) {
		if _, live := o.ctx.State.GetEntry(slot, liveKeys, entry[timeBytes:]); live {
			return nil, nil
		}
		return entry[timeBytes:], nil
	})
}

// emitDeletes visits the entries of a collection whose value is not skip, and emits a delete for each key that visit returns.
func (o *Operator) emitDeletes(t *table, id state.ID, skip []byte, visit func(state.Slot, []byte) ([]byte, error)) error {
	var after []byte
	for out, more := batch.NewBuilder(t.rows), true; more; {
		slot, seen := o.slot(t.Source.Name), 0
		var page [][]byte
		for entry, value := range o.ctx.State.Scan(slot, id, after) {
			if !bytes.Equal(value, skip) {
				page = append(page, bytes.Clone(entry))
			}
			if seen++; seen == pageKeys {
				after = bytes.Clone(entry)
				break
			}
		}
		for _, entry := range page {
			key, err := visit(slot, entry)
			if err == nil && key != nil {
				err = t.appendDelete(out, key)
			}
			if err != nil {
				return err
			}
		}
		if err := o.flushDeletes(t, out); err != nil {
			return err
		}
		if more = seen == pageKeys; more {
			o.ctx.State.Advance(o.ctx.Clock()) // lets the backend evict pages
		}
	}
	return nil
}

func (o *Operator) flushDeletes(t *table, out *batch.Builder) error {
	if out.Len() == 0 {
		return nil
	}
	rows := out.Finish("", 0)
	defer rows.Release()
	if err := o.emit(mirror.Change, t, rows); err != nil {
		return err
	}
	return operator.Flush(o.Output, o.out.Builder)
}

// pruneDeletes removes at most limit expired entries from the delete log, unless the table may be stale.
func (o *Operator) pruneDeletes(t *table, slot state.Slot, now int64, limit int) error {
	if now < max(t.pruneAt, t.MarkedAt+deleteRetention, o.opened+restartGrace) {
		return nil
	}
	var expired [][]byte
	var newest uint64
	if o.isStale != nil && !o.isStale(t.Source.Name) {
		for entry, value := range o.ctx.State.Scan(slot, deleteLog, nil) {
			if len(expired) == limit || int64(binary.BigEndian.Uint64(entry)) > now-deleteRetention {
				break
			}
			checkpoint, _ := binary.Uvarint(value)
			expired, newest = append(expired, bytes.Clone(entry)), max(newest, checkpoint)
		}
	}
	for _, entry := range expired {
		o.ctx.State.DeleteEntry(slot, deleteLog, entry)
	}
	if len(expired) < limit {
		t.pruneAt = now + pruneInterval
	}
	if len(expired) == 0 {
		return nil
	}
	return o.out.Append(mirror.Event{Action: mirror.Expire, Table: t.keyed, Checkpoint: newest}, o.time)
}
