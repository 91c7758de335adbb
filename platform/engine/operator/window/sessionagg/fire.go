package sessionagg

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// ended emits the sessions of a key that have ended.
func (o *Operator) ended(slot state.Slot) error {
	o.all = o.all[:0]
	var due int64
	remains := o.loadWhile(slot, math.MinInt64, func(_, end int64) bool { due = end - 1; return due <= o.clock.Passed() }) != noSession
	if remains {
		o.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: due}) // later sessions end after this one
	}
	for _, s := range o.all {
		first := !s.emitted
		if first {
			if err := o.write(slot, s, batch.Insert); err != nil {
				return err
			}
		}
		if o.clock.Expired(s.end - 1) {
			o.ctx.State.DeleteEntry(slot, open, o.startKey(s.start))
			if kept := o.mapsOf(slot, s); kept != nil {
				kept.Clear(0)
			}
			continue
		}
		remains = true
		o.ctx.State.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: s.end - 1 + o.config.Emit.Lateness})
		if first {
			if err := o.put(slot, s); err != nil {
				return err
			}
		}
	}
	if !remains {
		o.ctx.State.Clear(slot, next)
	}
	return nil
}

// write emits or retracts the result of a session.
func (o *Operator) write(slot state.Slot, s *session, kind batch.Kind) error {
	s.emitted = kind == batch.Insert
	var from aggfunc.GroupMaps
	if kept := o.mapsOf(slot, s); kept != nil {
		from = kept
	}
	if o.config.Changes && aggfunc.Count(s.acc) <= 0 {
		return nil
	}
	encoded, _ := o.ctx.State.Key(slot)
	o.keys.Reset()
	if err := key.Decode(encoded, o.keys); err != nil {
		return fmt.Errorf("cannot read a session key: %w", err)
	}
	columns := o.keys.Columns()[o.config.Hidden:]
	for i := range columns {
		o.out.Column(i).AppendFrom(&columns[i], 0)
	}
	if err := o.set.Write(s.acc, from, 0, o.out, len(columns)); err != nil {
		return err
	}
	n := len(columns) + len(o.set.Results)
	o.out.Column(n).AppendInt64(assigner.ToLocalTime(s.start, o.zone))
	o.out.Column(n + 1).AppendInt64(assigner.ToLocalTime(s.end, o.zone))
	o.out.Column(n + 2).AppendInt64(s.end - trigger.Millisecond)
	if o.config.Emit.Updates() {
		o.out.EndChange(batch.NoTime, kind)
	} else {
		o.out.EndRow(batch.NoTime)
	}
	if o.out.Full() {
		return o.flush()
	}
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark fires the sessions that have ended and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	return o.clock.Advance(o.ctx, input, w, o.ended, o.flush)
}
