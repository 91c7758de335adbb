package temporal

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// If the left input is a changelog, an update can keep an event time that the watermark passed long ago. Dropping its new
// row as late would delete the row from the result. Replaced versions therefore move to the history, which is ordered from
// the latest time, and such a row is joined immediately. The match of each row is stored for its retraction, because a late or
// deleted version changes the history.

// change applies a row of the left input, given its time in o.key and its packed form in o.row.
func (o *Operator) change(slot state.Slot, b *batch.Batch, row int) error {
	if batch.TakesBack(b.Kind(row)) {
		if _, found := o.waiting.Pop(slot, o.key, o.row); found {
			return nil
		}
		if version, found := o.joined.Pop(slot, nil, o.row); found {
			return o.join(o.row, version, batch.Delete)
		}
		return nil
	}
	if err := o.waiting.Push(slot, o.key, o.row, o.row); err != nil {
		return err
	}
	if o.clock.Expired(o.clock.Due(left, b, row)) {
		return o.release(slot)
	}
	o.clock.Arm(o.ctx.State, slot, left, b, row)
	return nil
}

// remember stores the version that a row is joined with, which can be nil.
func (o *Operator) remember(slot state.Slot, row, version []byte) error {
	if version == nil {
		version = []byte{deleted}
	}
	return o.joined.Push(slot, nil, row, version)
}

// historyKey converts a result of timeKey. The final byte lets a scan start just before the key.
func historyKey(at []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, ^binary.BigEndian.Uint64(at)), 0)
}

// earlierVersion returns the latest version in the history that is not after a time, or nil.
func (o *Operator) earlierVersion(slot state.Slot, at []byte) []byte {
	if page := state.ScanPage(o.ctx.State, slot, history, historyKey(at)[:len(at)], 1, nil); len(page) > 0 {
		return bytes.Clone(page[0].Value)
	}
	return nil
}

func (o *Operator) endRow(kind batch.Kind) {
	if o.config.Changes {
		o.out.EndChange(batch.NoTime, kind)
	} else {
		o.out.EndRow(batch.NoTime)
	}
}
