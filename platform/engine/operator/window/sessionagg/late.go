package sessionagg

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// retractChanged retracts the results of the sessions that the current rows extend or merge.
func (o *Operator) retractChanged(slot state.Slot) error {
	for _, s := range o.all {
		if !s.emitted || !s.touched && s.into == nil {
			continue
		}
		old := *s
		old.start, old.end, s.emitted = s.stored, s.storedEnd, false
		if err := o.write(slot, &old, batch.Delete); err != nil {
			return err
		}
	}
	return nil
}

// put stores a session.
func (o *Operator) put(slot state.Slot, s *session) error {
	number := s.number
	if s.emitted {
		number |= emittedBit
	}
	o.entry = binary.LittleEndian.AppendUint64(o.entry[:0], uint64(s.end))
	o.entry = append(binary.LittleEndian.AppendUint64(o.entry, number), s.acc...)
	if err := o.ctx.State.PutEntry(slot, open, o.startKey(s.start), o.entry); err != nil {
		return fmt.Errorf("store session: %w", err)
	}
	return nil
}

// mapsOf returns the values that the aggregates of a session store separately, or nil if they store none.
func (o *Operator) mapsOf(slot state.Slot, s *session) *aggfunc.StateMaps {
	if !o.set.UsesMaps() {
		return nil
	}
	return &aggfunc.StateMaps{Backend: o.ctx.State, ID: groupMaps, Slots: []state.Slot{slot}, Prefix: [][]byte{binary.BigEndian.AppendUint64(nil, s.number)}}
}
